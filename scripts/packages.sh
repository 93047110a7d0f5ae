#!/bin/sh
# Installs the missing ones of the programs that labrun needs, from the packages of Debian or Ubuntu. Needs root or sudo,
# but only if something is missing.
# usage: packages.sh reference   what the reference lab needs
#        packages.sh all         what all labs and tests need
#        packages.sh browser     that, Chromium and bindfs
#        packages.sh lint        what the reference lab needs, and the linters of scripts
#        packages.sh venv        what the reference lab needs, and Python's virtual environments for Patroni
set -eu
wanted=${1:-all}

say() { printf '%s\n' "$*" >&2; }

# The newest PostgreSQL server, if there is one.
postgres_dir() { ls -d /usr/lib/postgresql/*/bin/postgres 2>/dev/null | sort -V | tail -1; }

missing=''
# Packages that older systems do not have: Caddy needs Debian 12 or Ubuntu 24.04. Only their labs need them.
optional=''
command -v cc >/dev/null 2>&1 || missing="$missing gcc libc6-dev"
[ -n "$(postgres_dir)" ] || missing="$missing postgresql"
{ command -v haproxy >/dev/null 2>&1 || [ -x /usr/sbin/haproxy ]; } || missing="$missing haproxy"
[ -e /usr/share/java/zookeeper.jar ] || missing="$missing libzookeeper-java"
command -v java >/dev/null 2>&1 || missing="$missing default-jre-headless"
if [ "$wanted" = browser ]; then
    { command -v chromium || command -v chromium-browser || command -v google-chrome; } >/dev/null 2>&1 || missing="$missing chromium"
    # For the test in a folder without modes.
    command -v bindfs >/dev/null 2>&1 || missing="$missing bindfs"
fi
if [ "$wanted" = venv ]; then
    /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || missing="$missing python3-venv"
elif [ "$wanted" = lint ]; then
    python3 -c 'import ensurepip' 2>/dev/null || missing="$missing python3-venv"
    command -v shellcheck >/dev/null 2>&1 || missing="$missing shellcheck"
    command -v perlcritic >/dev/null 2>&1 || missing="$missing libperl-critic-perl"
elif [ "$wanted" != reference ]; then
    { command -v pgbouncer >/dev/null 2>&1 || [ -x /usr/sbin/pgbouncer ]; } || missing="$missing pgbouncer"
    command -v pgbackrest >/dev/null 2>&1 || missing="$missing pgbackrest"
    command -v etcd >/dev/null 2>&1 || missing="$missing etcd-server"
    # For the lab monitoring.
    for program in prometheus prometheus-alertmanager prometheus-postgres-exporter; do
        command -v "$program" >/dev/null 2>&1 || missing="$missing $program"
    done
    # For the lab ansible-web.
    [ -x /usr/sbin/sshd ] || missing="$missing openssh-server"
    ls /usr/lib/*/libnss_wrapper.so >/dev/null 2>&1 || missing="$missing libnss-wrapper"
    command -v ansible-playbook >/dev/null 2>&1 || optional="$optional ansible-core"
    command -v caddy >/dev/null 2>&1 || optional="$optional caddy"
    # For the lab nginx-tls.
    { command -v nginx >/dev/null 2>&1 || [ -x /usr/sbin/nginx ]; } || missing="$missing nginx"
    # For the lab redis-sentinel. The package brings redis-cli.
    command -v redis-server >/dev/null 2>&1 || missing="$missing redis-server"
    # For the lab application.
    [ -d /usr/lib/python3/dist-packages/psycopg2 ] || missing="$missing python3-psycopg2"
    # For nodes with a network of their own.
    { command -v ip >/dev/null 2>&1 || [ -x /usr/sbin/ip ]; } || missing="$missing iproute2"
    # For the agent's conformance tests.
    { command -v nft >/dev/null 2>&1 || [ -x /usr/sbin/nft ]; } || missing="$missing nftables"
    command -v etcdctl >/dev/null 2>&1 || missing="$missing etcd-client"
    # For the base images of labs in containers.
    if [ -n "${DOCKER_HOST:-}" ] || [ -S /var/run/docker.sock ]; then
        command -v mmdebstrap >/dev/null 2>&1 || missing="$missing mmdebstrap"
        [ -e /usr/share/keyrings/debian-archive-keyring.gpg ] || missing="$missing debian-archive-keyring"
        [ "$(id -u)" = 0 ] || command -v newuidmap >/dev/null 2>&1 || missing="$missing uidmap"
        # For the test with the newest Compose.
        for program in curl unzip zstd; do
            command -v "$program" >/dev/null 2>&1 || missing="$missing $program"
        done
    fi
fi
# For the installer of Rust (scripts/rust.sh).
command -v cargo >/dev/null 2>&1 || command -v curl >/dev/null 2>&1 || missing="$missing curl ca-certificates"
# Once apt has its lists and lacks a package, it is not asked for again.
has_package() { apt-cache show "$1" 2>/dev/null | grep -q '^Filename:'; }
for package in $optional; do
    if has_package "$package" || ! has_package prometheus; then
        missing="$missing $package"
    else
        say "This system has no package $package, which the lab ansible-web needs."
    fi
done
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
for package in $optional; do
    has_package "$package" || missing=$(printf '%s' "$missing" | sed "s/ $package//")
done

# Debian's packages start and enable their servers, sshd among them, on all addresses. labrun starts its own servers.
policy=/usr/sbin/policy-rc.d
restore() {
    [ -z "$own_policy" ] || $sudo rm -f "$policy"
    command -v systemctl >/dev/null 2>&1 || return 0
    for package in $missing; do
        case "$package" in
            etcd-server) units=etcd ;;
            openssh-server) units='ssh.socket ssh.service' ;;
            caddy | haproxy | nginx | pgbouncer | prometheus* | redis-server) units=$package ;;
            *) units='' ;;
        esac
        for unit in $units; do
            $sudo systemctl disable --quiet "$unit" || true
            # The system's own policy may have allowed the start.
            [ ! -d /run/systemd/system ] || $sudo systemctl stop "$unit" || true
        done
    done
}
own_policy=''
trap restore EXIT
trap 'exit 1' HUP INT TERM
if [ ! -e "$policy" ]; then
    own_policy=yes
    printf '#!/bin/sh\nexit 101\n' | $sudo tee "$policy" >/dev/null
    $sudo chmod 755 "$policy"
fi
# shellcheck disable=SC2086  # each word is a package
$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    -o Dpkg::Options::=--force-confold $missing >&2

major=$(postgres_dir | sed 's|^/usr/lib/postgresql/\([0-9]*\)/.*|\1|')
if [ "${major:-0}" -lt 13 ]; then
    say "PostgreSQL ${major:-?} is too old. labrun needs 13 or later, from Debian 11, Ubuntu 22.04 or apt.postgresql.org."
    exit 1
fi
