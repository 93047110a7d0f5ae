#!/bin/sh
# usage: secrets.sh DIR. Creates the passwords, certificates and ssh keys of one cluster.
set -eu
umask 077
cd "$1"
. ./env
rm -rf passwords tls ssh
mkdir passwords tls ssh

for login in superuser replication app rest etcd stats; do openssl rand -hex 12 >"passwords/$login"; done

certificate() {
    file=tls/$1 subject=$2
    shift 2
    said=$(openssl req -x509 -days 30 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "$subject" \
        -keyout "$file.key" -out "$file.crt" "$@" 2>&1) || { echo "$said" >&2; exit 1; }
}
certificate ca '/CN=Test CA'
certificate other-ca '/CN=Another CA'
# Without a CN, because etcd's HTTP gateway rejects clients that have one. The gateway itself presents the server's certificate.
signed='-CA tls/ca.crt -CAkey tls/ca.key -addext basicConstraints=critical,CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth'
certificate server /O=servers $signed -addext "subjectAltName=IP:$db1,IP:$db2,IP:$db3,IP:$proxy,IP:127.0.0.1,DNS:localhost"
certificate client /O=operators $signed

for key in operator host; do ssh-keygen -q -t ed25519 -N '' -C "$key" -f "ssh/$key"; done
echo "$db1,$db2,$db3,$proxy $(cat ssh/host.pub)" >ssh/known_hosts
cat >ssh_config <<END
IdentityFile "$PWD/ssh/operator"
IdentitiesOnly yes
# The default takes many times as long on a busy machine.
KexAlgorithms curve25519-sha256
IdentityAgent none
UserKnownHostsFile "$PWD/ssh/known_hosts"
StrictHostKeyChecking yes
END
