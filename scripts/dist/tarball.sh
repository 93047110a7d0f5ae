#!/bin/sh
# A tar archive to unpack in /usr/local or anywhere else.
# usage: tarball.sh PROGRAMS VERSION INTO
set -eu
programs=$1 version=$2 into=$3
name=labrun-$version-linux-$(uname -m)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$work/$name/bin" "$work/$name/share/doc/labrun"
cp "$programs/labrun" "$programs/labrun-agent" "$work/$name/bin"
"$programs/labrun" package-files labrun "$work/$name/share"
"$programs/labrun" package-files labrun-agent "$work/$name/share"
cp LICENSE-APACHE LICENSE-MIT CHANGELOG.md docs/operators/install.md scripts/dist/labrun-agent/config.yml \
    "$programs/THIRD-PARTY-LICENCES" "$work/$name/share/doc/labrun"
sed 's|=/usr/bin/labrun-agent|=/usr/local/bin/labrun-agent|' scripts/dist/labrun-agent/labrun-agent.service \
    >"$work/$name/share/doc/labrun/labrun-agent.service"
chmod -R u=rwX,go=rX "$work/$name"
# Without entries for folders, which would change the owner and the mode of folders such as /usr/local/bin.
(cd "$work" && find "$name" -type f | LC_ALL=C sort) |
    tar --owner=0 --group=0 -C "$work" --files-from=- -czf "$into/$name.tar.gz"
