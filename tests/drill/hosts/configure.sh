#!/bin/sh
# Runs on a host. `services` configures and starts all but the agent, `store` turns on etcd's logins, and `application`
# creates the user `app` and its database `shop`. The last two fail until their server is ready, and can be repeated.
set -eu
cd /etc/cluster
. ./env
host=$(hostname)
eval "address=\$$host"
tls=/etc/cluster/tls

sshd() {
    install -m 600 ssh/host /etc/ssh/ssh_host_ed25519_key
    for user in admin careful; do install -D -m 644 ssh/operator.pub "/home/$user/.ssh/authorized_keys"; done
    systemctl start ssh
}

# usage: unit NAME COMMAND [SETTING...]
unit() {
    file=/etc/systemd/system/$1.service command=$2
    shift 2
    printf '%s\n' '[Service]' User=postgres Group=postgres "ExecStart=$command" Restart=on-failure "$@" \
        '[Install]' WantedBy=multi-user.target >"$file"
}

member() {
    install -d -o postgres -g postgres /var/run/postgresql /run/etcd
    unit etcd "/usr/bin/etcd --name $host --data-dir /run/etcd --bcrypt-cost 4 --election-timeout 5000 \
        --listen-client-urls https://$address:2379 --advertise-client-urls https://$address:2379 \
        --listen-peer-urls http://$address:2380 --initial-advertise-peer-urls http://$address:2380 \
        --initial-cluster db1=http://$db1:2380,db2=http://$db2:2380,db3=http://$db3:2380 \
        --cert-file $tls/server.crt --key-file $tls/server.key --trusted-ca-file $tls/ca.crt --client-cert-auth"

    sh patroni.sh /etc/cluster "$host" >/etc/patroni.yml
    # As in Patroni's own unit, only the agent gets signals.
    unit "$unit" "/usr/local/bin/$unit /etc/patroni.yml" KillMode=process TimeoutSec=60 'ExecReload=/bin/kill -HUP $MAINPID'

    printf '"%s" "%s"\n' app "$(cat passwords/app)" postgres "$(cat passwords/superuser)" >pgbouncer.users
    cat >pgbouncer.ini <<END
[databases]
* = host=/var/run/postgresql port=5432
[pgbouncer]
listen_addr = $address
listen_port = 6432
auth_type = scram-sha-256
auth_file = /etc/cluster/pgbouncer.users
pool_mode = transaction
server_login_retry = 1
client_tls_sslmode = require
client_tls_cert_file = $tls/server.crt
client_tls_key_file = $tls/server.key
END
    unit pgbouncer '/usr/sbin/pgbouncer /etc/cluster/pgbouncer.ini'
    systemctl daemon-reload
    systemctl start etcd pgbouncer
}

# usage: section NAME PORT CHECK INTERVAL
section() {
    cat <<END
listen $1
    bind $address:$2
    option httpchk OPTIONS $3
    http-check expect status 200
    default-server inter $4 fall 3 rise 2 on-marked-down shutdown-sessions check port 8008 check-ssl verify required ca-file $tls/ca.crt
    server db1 $db1:5432
    server db2 $db2:5432
    server db3 $db3:5432
END
}

proxy() {
    cat >/etc/haproxy/haproxy.cfg <<END
global
    maxconn 500
defaults
    mode tcp
    timeout connect 4s
    timeout client 30m
    timeout server 30m
    timeout check 5s
listen stats
    mode http
    bind $address:7000
    stats enable
    stats uri /
    stats auth stats:$(cat passwords/stats)
$(section primary 5000 /primary "${interval:-1s}")
$(section replicas 5001 /replica 10s)
listen pooled
    bind $address:${pooled:-6432}
    default-server on-marked-down shutdown-sessions
    server db1 $db1:6432 track primary/db1
    server db2 $db2:6432 track primary/db2
    server db3 $db3:6432 track primary/db3
END
    # The package's unit needs the right to mount.
    unit haproxy '/usr/sbin/haproxy -db -f /etc/haproxy/haproxy.cfg'
    systemctl daemon-reload
    systemctl start haproxy
}

# HAProxy on a member, for a virtual IP. Its PgBouncer already has the port 6432.
local_proxy() {
    address='*' pooled=6433 interval=2s
    proxy
}

services() {
    chown -R postgres:postgres /etc/cluster
    sshd
    if [ "$host" = proxy ]; then proxy; else member; fi
}

store() {
    ctl() { etcdctl --endpoints "https://$address:2379" --cacert $tls/ca.crt --cert $tls/client.crt --key $tls/client.key "$@"; }
    ctl user get root || ctl user add root --interactive=false <passwords/etcd
    ctl role get root || ctl role add root
    ctl user grant-role root root
    ctl auth enable
}

application() {
    curl --fail --silent --cacert $tls/ca.crt "https://$address:8008/primary"
    runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 <<END
SET synchronous_commit = local;
DROP DATABASE IF EXISTS shop;
DROP ROLE IF EXISTS app;
CREATE ROLE app LOGIN PASSWORD '$(cat passwords/app)';
CREATE DATABASE shop OWNER app;
\\connect shop
SET synchronous_commit = local;
CREATE TABLE orders (id bigserial PRIMARY KEY);
ALTER TABLE orders OWNER TO app;
END
}

"$1"
