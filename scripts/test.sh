#!/bin/sh
# Builds the tests and runs them: `make test` and `make test-full`. All arguments are passed on to tests/runner.
set -eu
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-target}
programs=$(mktemp)
early_images=''
trap 'rm -f "$programs"; [ -z "$early_images" ] || kill "$early_images" 2>/dev/null' EXIT
trap 'exit 130' INT TERM
# A first build is faster without the cache for the next one. Set it to 1 while you edit the code.
export CARGO_INCREMENTAL="${CARGO_INCREMENTAL:-0}"
# On Debian, an ordinary user's PATH lacks the folder of HAProxy and other servers.
export PATH="$PATH:/usr/sbin"

# The images are built once, before the tests that share them. They get names of their own, so that no other project of this
# user is built on them.
export LABRUN_IMAGE_PREFIX=labrun-test/
labrun=$target/debug/labrun
has_engine() { [ -n "${DOCKER_HOST:-}" ] || [ -S /var/run/docker.sock ]; }
# Building them mostly waits for downloads and the disk, so a labrun that knows the current recipes begins now.
if has_engine && [ -x "$labrun" ] && [ -z "$(find src/images templates/images -newer "$labrun")" ]; then
    "$labrun" images build </dev/null >/dev/null 2>&1 &
    early_images=$!
fi

# This also builds labrun, labrun-agent and the runner. `cargo build` would compile most crates again, with other features.
"${CARGO:-cargo}" test --workspace --locked --no-run --message-format json-render-diagnostics >"$programs"
wait
early_images=''
if has_engine && ! "$labrun" images build </dev/null >/dev/null 2>&1; then
    echo "The tests pull the official images, because this command fails: LABRUN_IMAGE_PREFIX=$LABRUN_IMAGE_PREFIX $labrun images build" >&2
    export LABRUN_IMAGE_PREFIX=
fi

# The runner replaces this shell, so that it receives the signals. Tests send SIGINT and SIGQUIT, which a shell ignores for
# a command in the background. Without the variable, each snapshot test would start cargo.
exec <"$programs"
rm "$programs"
exec env --default-signal INSTA_WORKSPACE_ROOT="$PWD" "$target/debug/run-tests" --logs "$target/test-logs" "$@"
