#!/bin/sh
# Starts and removes the hosts on which `labrun drill` is tested: db1 to db3 with etcd, an agent, PostgreSQL and PgBouncer,
# and `proxy` with HAProxy. They are containers in a network of their own, which only this machine can reach.
#
#   hosts.sh up DIR [async|sync|quorum] [PATH-OF-LABRUN-AGENT]   start them (by default with Patroni) and wait for the cluster
#   hosts.sh healthy DIR                                         print the leader, or what is wrong and end with 1
#   hosts.sh on DIR HOST COMMAND...                              run a command as root, without ssh
#   hosts.sh down DIR                                            remove the containers and the network
#
# DIR gets what an operator has: patroni.yml, tls/, ssh_config, the password files, and `env` with the addresses.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
[ $# -ge 2 ] || { sed -n '2,10s/^# \{0,1\}//p' "$0" >&2; exit 2; }
verb=$1
[ "$verb" != up ] || mkdir -p "$2"
dir=$(cd "$2" && pwd -P)
shift 2
name=labrun-drill-$(printf %s "$dir" | cksum | cut -d' ' -f1)
image=labrun-test/drill-host:$(cat "$here/Dockerfile" "$here/boot.sh" | cksum | cut -d' ' -f1)
members='db1 db2 db3'

on() { container=$name-$1; shift; docker exec "$container" "$@"; }

# Repeats a command until it succeeds, and shows its last output if it never does.
eventually() {
    deadline=$(($(date +%s) + 180))
    until said=$("$@" 2>&1); do
        [ "$(date +%s)" -lt "$deadline" ] || { printf 'timed out: %s\n%s\n' "$*" "$said" >&2; return 1; }
        sleep 0.5
    done
}

build() {
    docker image inspect "$image" >/dev/null 2>&1 && return
    docker image inspect postgres:15 >/dev/null 2>&1 || { echo 'Run `labrun images build --official-names` first.' >&2; exit 1; }
    docker build --force-rm --tag "$image" "$here" >"$dir/build.log" 2>&1 || { tail -25 "$dir/build.log" >&2; exit 1; }
}

start() {
    docker network create --internal --label "labrun-test=$name" "$name" >/dev/null
    : >"$dir/env"
    for host in $members proxy; do
        # NET_ADMIN is for the firewall of the container's own network. boot.sh explains SYS_ADMIN; Docker's profile for
        # AppArmor would forbid its mount.
        docker run --detach --name "$name-$host" --hostname "$host" --network "$name" --label "labrun-test=$name" \
            --cgroupns private --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined \
            --tmpfs /run --tmpfs /run/lock "$image" >/dev/null
        address=$(docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$name-$host")
        echo "$host=$address" >>"$dir/env"
    done
}

# With the libraries that tests/common/portable.rs has put beside it.
install_agent() {
    docker cp -L "$agent" "$1:/usr/local/bin/labrun-agent" >/dev/null
    libraries=$(dirname "$agent")/labrun-libs
    [ ! -d "$libraries" ] || docker cp "$libraries" "$1:/opt/" >/dev/null
}

up() {
    mode=${1:-async} agent=${2:-}
    case $mode in async | sync | quorum) ;; *) echo "unknown mode: $mode" >&2; exit 2 ;; esac
    build
    start
    if [ -n "$agent" ]; then unit=labrun-agent; else unit=patroni; fi
    printf '%s\n' "mode=$mode" "unit=$unit" >>"$dir/env"
    sh "$here/secrets.sh" "$dir"
    (umask 077 && sh "$here/patroni.sh" "$dir" db1 >"$dir/patroni.yml")
    for host in $members proxy; do
        eventually on "$host" systemctl is-active multi-user.target
        docker cp "$here/." "$name-$host:/etc/cluster" >/dev/null
        tar -C "$dir" -c env tls passwords ssh | docker cp - "$name-$host:/etc/cluster" >/dev/null
        [ -z "$agent" ] || [ "$host" = proxy ] || install_agent "$name-$host"
        on "$host" sh /etc/cluster/configure.sh services
    done
    eventually on db1 sh /etc/cluster/configure.sh store
    # db1 starts alone, so that it is the first leader.
    on db1 systemctl start "$unit"
    eventually on db1 sh /etc/cluster/configure.sh application
    for host in db2 db3; do on "$host" systemctl start "$unit"; done
    eventually sh "$0" healthy "$dir"
}

healthy() {
    for host in $members; do on "$host" sh /etc/cluster/unharmed.sh; done
    on proxy /usr/bin/python3 /etc/cluster/client.py healthy
}

down() {
    docker ps --all --quiet --filter "label=labrun-test=$name" | xargs -r docker rm --force --volumes >/dev/null
    docker network ls --quiet --filter "label=labrun-test=$name" | xargs -r docker network rm >/dev/null
}

case $verb in
up | healthy | down) "$verb" "$@" ;;
on) host=$1; shift; exec docker exec --interactive "$name-$host" "$@" ;;
*) echo "unknown command: $verb" >&2; exit 2 ;;
esac
