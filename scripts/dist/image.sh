#!/bin/sh
# The container image labrun, in the engine and as an archive for `docker load`.
#   LABRUN_DIST_BASE   the base image (debian:12-slim)
# usage: image.sh PROGRAMS VERSION INTO
set -eu
programs=$1 version=$2 into=$3
base=${LABRUN_DIST_BASE:-debian:12-slim}
if ! docker version >/dev/null 2>&1; then
    echo "There is no container engine, so the container image is not built." >&2
    exit 0
fi
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
cp scripts/dist/image/* LICENSE-APACHE LICENSE-MIT "$programs/labrun" "$programs/THIRD-PARTY-LICENCES" "$context"
chmod 755 "$context/labrun-in-container"
sh scripts/dist/compose.sh "$context/docker-compose"

if ! docker build --build-arg "BASE=$base" -t "labrun:$version" -t labrun:latest "$context" >"$context.log" 2>&1; then
    tail -20 "$context.log" >&2
    echo "The image could not be built from $base. LABRUN_DIST_BASE selects another Debian 12 image;" >&2
    echo "without a registry: \`labrun images build\`, then LABRUN_DIST_BASE=labrun/debian:bookworm." >&2
    rm "$context.log"
    exit 1
fi
rm "$context.log"
architecture=$(docker image inspect --format '{{.Architecture}}' "labrun:$version")
docker save "labrun:$version" labrun:latest | gzip >"$into/labrun-$version-image-$architecture.tar.gz"
