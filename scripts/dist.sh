#!/bin/sh
# Builds everything that a release consists of, in target/dist: `make dist`.
# docs/operators/install.md describes the files.
#   LABRUN_DIST_PROFILE   cargo's profile: release, or dev for a quick try
#   LABRUN_DIST_BASE      the base of the container image
#   LABRUN_DIST_IMAGE     no: leave out the container image
set -eu
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-target}
dist=$target/dist
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -1)
parts=scripts/dist

built=$(sh scripts/static.sh "${LABRUN_DIST_PROFILE:-release}" --bin labrun --bin labrun-agent --workspace)
rm -rf "$dist"
mkdir -p "$dist"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
install -s -m 755 "$built/labrun" "$built/labrun-agent" "$work"
sh $parts/licences.sh >"$work/THIRD-PARTY-LICENCES"

sh $parts/tarball.sh "$work" "$version" "$dist"
sh $parts/deb.sh labrun "$work" "$version" "$dist"
sh $parts/deb.sh labrun-agent "$work" "$version" "$dist"
[ "${LABRUN_DIST_IMAGE:-yes}" = no ] || sh $parts/image.sh "$work" "$version" "$dist"
(cd "$dist" && sha256sum -- * >"$work/SHA256SUMS" && mv "$work/SHA256SUMS" .)
ls -lh "$dist"
