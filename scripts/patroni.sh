#!/bin/sh
# Installs Patroni 5 from PyPI in a virtual environment, unless it is already there. Tests and benchmarks compare labrun-agent
# with it. They run it as an unprivileged user, so every user must be able to read the folder.
#   LABRUN_PATRONI_DIR   the folder (/opt/labrun-patroni)
set -eu
umask 022

dir=${LABRUN_PATRONI_DIR:-/opt/labrun-patroni}
if ls -d "$dir"/lib/python*/site-packages/patroni-5.* >/dev/null 2>&1; then exit 0; fi

say() { printf '%s\n' "$*" >&2; }

# Whether all users can start this Python. One in a home folder, for example from pyenv, is usually not accessible.
is_usable() {
    at=$("$1" -c 'import ensurepip, venv, os, sys; print(os.path.realpath(sys.executable))' 2>/dev/null) || return 1
    while [ "$at" != / ]; do
        at=$(dirname "$at")
        [ -n "$(find "$at" -maxdepth 0 -perm -o+x)" ] || return 1
    done
}
python=python3
if ! is_usable "$python"; then
    python=/usr/bin/python3
    is_usable "$python" || sh "$(dirname "$0")/packages.sh" venv
fi
say "Installing Patroni in $dir"
# Only the folder needs root. pip runs as the user, with the user's proxy and index.
create_folder() { mkdir -p "$dir" 2>/dev/null || sudo install -d -m 755 -o "$(id -u)" -g "$(id -g)" "$dir"; }
if ! create_folder || ! "$python" -m venv "$dir"; then
    say "$dir could not be created. Set LABRUN_PATRONI_DIR to another folder that every user can read."
    exit 1
fi
if ! "$dir/bin/pip" install --quiet --disable-pip-version-check 'patroni[zookeeper,etcd3]>=5,<6' psycopg2-binary; then
    say "Patroni could not be installed from PyPI; see the messages above."
    exit 1
fi
