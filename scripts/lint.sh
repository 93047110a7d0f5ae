#!/bin/sh
# Checks the formatting, the scripts, the warnings of clippy and rustdoc and, if cargo-deny is installed, licences and advisories: `make lint`.
set -eu
cd "$(dirname "$0")/.."
cargo=${CARGO:-cargo}
for component in fmt clippy; do
    if ! "$cargo" "$component" --version >/dev/null 2>&1; then
        echo "cargo $component is not installed: rustup component add rustfmt clippy" >&2
        exit 1
    fi
done
"$cargo" fmt --all --check
sh scripts/lint-scripts.sh
"$cargo" clippy --all-targets --all-features --locked -- -D warnings
RUSTDOCFLAGS='-D warnings' "$cargo" doc --no-deps --locked
if command -v cargo-deny >/dev/null 2>&1; then
    "$cargo" deny check
else
    echo "cargo-deny is not installed, so licences and advisories are not checked (cargo install cargo-deny)" >&2
fi
