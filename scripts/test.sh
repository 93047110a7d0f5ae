#!/bin/sh
# Builds the tests and runs them: `make test` and `make test-full`. All arguments are passed on to tests/runner.
set -eu
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-target}
programs=$(mktemp)
trap 'rm -f "$programs"' EXIT
trap 'exit 130' INT TERM

# This also builds labrun, labrun-agent and the runner. `cargo build` would compile most crates again, with other features.
"${CARGO:-cargo}" test --workspace --locked --no-run --message-format json-render-diagnostics >"$programs"
# The images are built once, before the tests that share them. They get names of their own, so that no other project of this
# user is built on them.
export LABRUN_IMAGE_PREFIX=labrun-test/
if [ -n "${DOCKER_HOST:-}" ] || [ -S /var/run/docker.sock ]; then
    if ! "$target/debug/labrun" images build </dev/null >/dev/null 2>&1; then
        echo "The tests pull the official images, because this command fails: LABRUN_IMAGE_PREFIX=$LABRUN_IMAGE_PREFIX $target/debug/labrun images build" >&2
        export LABRUN_IMAGE_PREFIX=
    fi
fi

# The runner replaces this shell, so that it receives the signals. Tests send SIGINT and SIGQUIT, which a shell ignores for
# a command in the background. Without the variable, each snapshot test would start cargo.
exec <"$programs"
rm "$programs"
exec env --default-signal INSTA_WORKSPACE_ROOT="$PWD" "$target/debug/run-tests" --logs "$target/test-logs" "$@"
