#!/bin/sh
# Runs `labrun check` on this repository, from labrun's container image. Its arguments are passed on: a folder, --lab, --author.
# LABRUN_IMAGE is the image's name in a registry, or the address or path of its archive. Without it, the engine must have the image.
set -eu
cd "$(dirname "$0")/.."

image=labrun
case ${LABRUN_IMAGE:-} in
'')
    if ! docker image inspect labrun >/dev/null; then
        echo "The variable LABRUN_IMAGE is not set. Your instructor has its value." >&2
        exit 4
    fi
    ;;
http://* | https://*) wget -q -O - "$LABRUN_IMAGE" | docker load ;;
*.tar | *.tar.gz) docker load --input "$LABRUN_IMAGE" ;;
*) image=$LABRUN_IMAGE ;;
esac

terminal=''
if [ -t 0 ] && [ -t 2 ]; then terminal=-it; fi
# Git Bash would turn the paths into those of Windows.
export MSYS_NO_PATHCONV=1
exec docker run --rm $terminal -v /var/run/docker.sock:/var/run/docker.sock -v "$PWD:/work" "$image" check "$@"
