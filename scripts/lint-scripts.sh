#!/bin/sh
# Gives the files in other languages than Rust their usual linter and type checker. It is part of `make lint`.
# Files of the first release are exempt: they are not rewritten only for a linter.
set -eu
cd "$(dirname "$0")/.."
tools=${CARGO_TARGET_DIR:-target}/lint-tools

if [ ! -e .git ]; then
    echo "This is no clone of the repository, so the scripts are not checked." >&2
    exit 0
fi
sh scripts/packages.sh lint

files() { git ls-files -- "$@" | grep -vxFf scripts/lint-exempt.txt || true; }
# Runs the command with the names on standard input, if there are any.
check() { xargs --no-run-if-empty --delimiter='\n' "$@"; }
from_pypi() {
    [ -x "$tools/bin/pip" ] || python3 -m venv "$tools"
    [ -x "$tools/bin/$1" ] || "$tools/bin/pip" install --quiet --disable-pip-version-check "$1"
}

# SC2317 takes a function for unreachable if only the code that labrun adds to a template calls it.
files '*.sh' | check shellcheck --exclude=SC2317
files '*.pl' | check perlcritic --quiet

from_pypi ruff
files '*.py' | check "$tools/bin/ruff" check --quiet --no-cache
# Tests need no types.
sources=$(files '*.py' ':!*tests/*')
if [ -n "$sources" ]; then
    from_pypi mypy
    printf '%s\n' "$sources" | check "$tools/bin/mypy" --strict --cache-dir "$tools/cache"
fi

others=$(files '*.js' '*.ts' '*.c' '*.ps1' '*.cmd')
if [ -n "$others" ]; then
    printf 'These files have no linter yet. Add the usual one of their language to %s:\n%s\n' "$0" "$others" >&2
    exit 1
fi
