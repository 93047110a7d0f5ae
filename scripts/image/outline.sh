#!/bin/sh
# Copies what the dependencies are built from: the manifests, the scripts that compile, and an empty program for each target.
# usage: outline.sh INTO
set -eu
into=$1
mkdir -p "$into"

metadata=$(cargo metadata --no-deps --offline --format-version 1)
paths() { printf '%s' "$metadata" | grep -o "\"$1\":\"[^\"]*\"" | sed "s|.*\"$PWD/||; s|\"\$||"; }

for file in $(paths manifest_path) Cargo.lock scripts/first-build.toml scripts/static.sh \
    scripts/image/compile.sh scripts/image/licences.sh scripts/image/rust.sh; do
    install -D -m 644 "$file" "$into/$file"
done
for file in $(paths src_path); do
    mkdir -p "$into/$(dirname "$file")"
    echo '#[allow(dead_code)] fn main() {}' >"$into/$file"
done
