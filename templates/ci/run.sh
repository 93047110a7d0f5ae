#!/bin/sh
# Runs the labs of this repository that test its application, and puts their results into ci-report/. Its arguments are passed
# on to `labrun run`. The exit code is that of labrun: 0 only for a pass.
# If labrun is not installed, it comes from LABRUN_SOURCE: the address of labrun's Git repository, which ends in .git or .git#TAG,
# or a folder of this repository. With LABRUN_IMAGE, the name of its image in a registry, labrun need not be built.
set -eu
published=''
source=''
export LABRUN_IMAGE="${LABRUN_IMAGE:-$published}"
LABRUN_SOURCE=${LABRUN_SOURCE:-$source}
cd "$(dirname "$0")/.."

# Exit code 1 would blame the application.
unavailable() {
    echo "$1, so nothing was tested." >&2
    exit 4
}

# Outside the repository, which the application's image may copy as a whole.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if command -v labrun >/dev/null; then
    labrun() { command labrun "$@"; }
elif [ -z "$LABRUN_SOURCE" ]; then
    unavailable "labrun is not installed, and LABRUN_SOURCE is not set"
elif [ -d "$LABRUN_SOURCE" ]; then
    labrun() { sh "$LABRUN_SOURCE/labrun" "$@"; }
else
    case $LABRUN_SOURCE in *'#'*) branch=${LABRUN_SOURCE#*#} ;; *) branch='' ;; esac
    git clone --quiet --depth 1 ${branch:+--branch "$branch"} -- "${LABRUN_SOURCE%%#*}" "$work/labrun" ||
        unavailable "labrun cannot be cloned from $LABRUN_SOURCE"
    labrun() { sh "$work/labrun/labrun" "$@"; }
fi

status=0
# Runs one lab. The first argument is the folder for its results, below ci-report/.
run_lab() {
    output=$work/output-$1
    report=ci-report/$1
    shift
    rm -rf "$report"
    mkdir "$output"
    labrun run --clean --no-publish --output "$output" "$@" || status=$?
    for run in "$output"/*/runs/latest/; do
        [ ! -d "$run" ] || { mkdir -p "$report" && cp -R "$run". "$report"; }
    done
}

LABS
exit "$status"
