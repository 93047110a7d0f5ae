#!/bin/sh
# Installs the missing ones of the programs that labrun needs, from the packages of Debian or Ubuntu. Needs root or sudo,
# but only if something is missing.
# usage: packages.sh reference|all   what the reference lab needs, or what all labs and tests need
set -eu
wanted=${1:-all}

say() { printf '%s\n' "$*" >&2; }

# The newest PostgreSQL server, if there is one.
postgres_dir() { ls -d /usr/lib/postgresql/*/bin/postgres 2>/dev/null | sort -V | tail -1; }

missing=''
command -v cc >/dev/null 2>&1 || missing="$missing gcc libc6-dev"
[ -n "$(postgres_dir)" ] || missing="$missing postgresql"
{ command -v haproxy >/dev/null 2>&1 || [ -x /usr/sbin/haproxy ]; } || missing="$missing haproxy"
[ -e /usr/share/java/zookeeper.jar ] || missing="$missing libzookeeper-java"
command -v java >/dev/null 2>&1 || missing="$missing default-jre-headless"
if [ "$wanted" = all ]; then
    { command -v pgbouncer >/dev/null 2>&1 || [ -x /usr/sbin/pgbouncer ]; } || missing="$missing pgbouncer"
    command -v pgbackrest >/dev/null 2>&1 || missing="$missing pgbackrest"
    command -v etcd >/dev/null 2>&1 || missing="$missing etcd-server"
    # For nodes with a network of their own.
    { command -v ip >/dev/null 2>&1 || [ -x /usr/sbin/ip ]; } || missing="$missing iproute2"
    { command -v nft >/dev/null 2>&1 || [ -x /usr/sbin/nft ]; } || missing="$missing nftables"
    # For the base images of labs in containers.
    if [ -n "${DOCKER_HOST:-}" ] || [ -S /var/run/docker.sock ]; then
        command -v mmdebstrap >/dev/null 2>&1 || missing="$missing mmdebstrap"
    fi
fi
# For the installer of Rust (scripts/rust.sh).
command -v cargo >/dev/null 2>&1 || command -v curl >/dev/null 2>&1 || missing="$missing curl ca-certificates"
[ -n "$missing" ] || exit 0

if ! command -v apt-get >/dev/null 2>&1; then
    say "Missing (names of Debian's packages):$missing. Install the corresponding packages of this system."
    exit 1
fi
if [ "$(id -u)" = 0 ]; then sudo=''; else sudo='sudo'; fi
if [ -n "$sudo" ] && ! command -v sudo >/dev/null 2>&1; then
    say "Missing:$missing. Run as root: apt-get install$missing"
    exit 1
fi
say "Installing:$missing"
# labrun starts its own servers, so PostgreSQL's packages do not have to create one.
if [ ! -e /etc/postgresql-common/createcluster.conf ]; then
    $sudo mkdir -p /etc/postgresql-common
    echo 'create_main_cluster = false' | $sudo tee /etc/postgresql-common/createcluster.conf >/dev/null
fi
$sudo apt-get update -qq
# shellcheck disable=SC2086  # each word is a package
$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    -o Dpkg::Options::=--force-confold $missing >&2
# Debian's packages start these as services. labrun starts its own servers.
for service in etcd haproxy pgbouncer; do
    case "$missing" in
        *"$service"*) [ ! -d /run/systemd/system ] || $sudo systemctl disable --quiet --now "$service" || true ;;
    esac
done

major=$(postgres_dir | sed 's|^/usr/lib/postgresql/\([0-9]*\)/.*|\1|')
if [ "${major:-0}" -lt 13 ]; then
    say "PostgreSQL ${major:-?} is too old. labrun needs 13 or later, from Debian 11, Ubuntu 22.04 or apt.postgresql.org."
    exit 1
fi
