#!/bin/sh
# Installs what `make dist` has built as a user would, each in a clean Debian 12 container, and runs the reference lab
# with it: `make dist-test`. It takes about ten minutes, most of them for the installation of packages.
#   LABRUN_DIST_BASE   the image of the containers (debian:12-slim)
# usage: test.sh [tarball|labrun|agent|course|image]...
set -eu
cd "$(dirname "$0")/../.."
dist=$(realpath "${CARGO_TARGET_DIR:-target}/dist")
base=${LABRUN_DIST_BASE:-debian:12-slim}
work=$(mktemp -d)
trap 'docker rm --force "labrun-dist-test-$$" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# The lab's summary has a line for each of its five parts.
five_parts_pass() {
    [ "$(grep -cE '^ *(setup|replication|routing|failover|rejoin) .*\| pass ' "$1")" = 5 ] || fail "not all five parts passed"
}

# Runs a command and shows its output, which is also written to the file.
show() {
    file=$1
    shift
    { "$@" || touch "$file.failed"; } | tee "$file"
    [ ! -e "$file.failed" ] || fail "$*"
}

in_clean_debian() {
    show "$work/$1" docker run --rm --name "labrun-dist-test-$$" -v "$dist:/dist:ro" \
        -v "$PWD/scripts/dist/test:/test:ro" "$base" sh -eu "/test/$1.sh"
}

test_tarball() {
    in_clean_debian tarball
    five_parts_pass "$work/tarball"
}

test_labrun() {
    in_clean_debian labrun
    five_parts_pass "$work/labrun"
}

test_agent() {
    in_clean_debian agent
}

test_course() {
    in_clean_debian course
}

test_image() {
    docker load --quiet --input "$(ls "$dist"/labrun-*-image-*.tar.gz)"
    docker run --rm --interactive labrun sh -eu <scripts/dist/test/settings.sh || fail "the image has settings of this machine"
    # A removed file would still be in an earlier layer.
    if docker history --no-trunc labrun | grep -q 'apt-get\|Imported'; then fail "the image has the layers of its base"; fi
    mkdir "$work/output"
    chown 1234:1234 "$work/output" 2>/dev/null || true

    show "$work/image" docker run --rm -v "$work/output:/output" labrun run --lang en
    five_parts_pass "$work/image"
    report=$(ls "$work"/output/ha-postgres/runs/*Z/report.en.html)
    [ "$(stat -c %u "$report")" = "$(stat -c %u "$work/output")" ] || fail "the report belongs to another user"
    docker run --rm -v "$work/output:/output" labrun report --output /output --lang ru >/dev/null
    [ -s "$(dirname "$report")/report.ru.html" ] || fail "a saved run has no new report"

    docker run --rm --cap-add SYS_ADMIN --cap-add NET_ADMIN labrun doctor partition >"$work/doctor" || true
    grep -q 'the nodes have their own network' "$work/doctor" || fail "network faults do not work: $(cat "$work/doctor")"

    docker run --rm labrun sh -c 'ssh -V' 2>/dev/null || fail "the image has no ssh, which a drill needs"

    # These labs need etcd, PgBouncer and pgBackRest.
    for lab in tls pgbouncer backup-restore; do
        show "$work/$lab" docker run --rm labrun run "$lab" --lang en
    done

    status=0
    docker run --rm labrun validate /nonexistent 2>/dev/null || status=$?
    [ "$status" = 2 ] || fail "an invalid command line ends with $status instead of 2"

    # Ctrl-C stores the run so far.
    docker run --detach --tty --name "labrun-dist-test-$$" -v "$work/output:/output" labrun run >/dev/null
    until docker logs "labrun-dist-test-$$" 2>&1 | grep -q 'is ready after'; do
        [ -n "$(docker ps --quiet --filter "name=labrun-dist-test-$$")" ] || fail "the lab ended too early"
        sleep 1
    done
    docker kill --signal INT "labrun-dist-test-$$" >/dev/null
    [ "$(docker wait "labrun-dist-test-$$")" = 130 ] || fail "an interrupted run does not end with 130"
    [ "$(ls "$work"/output/ha-postgres/runs/*Z/run.json | wc -l)" = 2 ] || fail "the interrupted run was not saved"
}

(cd "$dist" && sha256sum --check --quiet SHA256SUMS)
[ "$#" -gt 0 ] || set -- tarball labrun agent course image
for what; do
    printf '\n== %s ==\n' "$what"
    "test_$what"
done
echo
echo "Everything works: $*"
