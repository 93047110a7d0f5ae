#!/bin/sh
# A Debian package from the files in scripts/dist/PACKAGE.
#   DEBFULLNAME, DEBEMAIL   its maintainer, as for Debian's own tools
# usage: deb.sh PACKAGE PROGRAMS VERSION INTO
set -eu
package=$1 programs=$2 version=$3 into=$4
source=scripts/dist/$package
architecture=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
share=$work/usr/share
doc=$share/doc/$package

install -D -m 755 "$programs/$package" "$work/usr/bin/$package"
"$programs/labrun" package-files "$package" "$share"
# Debian's zsh reads the completions of packages from its own folder.
mv "$share/zsh/site-functions" "$share/zsh/vendor-completions"
install -D -m 644 CHANGELOG.md "$doc/CHANGELOG.md"
maintainer="${DEBFULLNAME:-labrun} <${DEBEMAIL:-root@localhost}>"
printf '%s (%s) stable; urgency=medium\n\n  * CHANGELOG.md.gz lists the changes.\n\n -- %s  %s\n' \
    "$package" "$version" "$maintainer" "$(LC_ALL=C date --rfc-email)" >"$doc/changelog"
{
    printf 'labrun is licensed under either of the Apache License 2.0 (/usr/share/common-licenses/Apache-2.0)\n'
    printf 'or the MIT license, at your option.\n\n'
    cat LICENSE-MIT
    printf '\n'
    cat "$programs/THIRD-PARTY-LICENCES"
} >"$doc/copyright"
gzip -9n "$doc/CHANGELOG.md" "$doc/changelog" "$share"/man/man1/*
if [ "$package" = labrun-agent ]; then
    for unit in labrun-agent.service labrun-agent-route.service labrun-agent-pgbouncer.service; do
        install -D -m 644 "$source/$unit" "$work/usr/lib/systemd/system/$unit"
    done
    install -D -m 644 "$source/config.yml" "$doc/examples/config.yml"
    install -D -m 644 "$source/createcluster.conf" "$work/etc/postgresql-common/createcluster.d/labrun-agent.conf"
    mkdir "$work/etc/labrun-agent"
fi
chmod -R u=rwX,go=rX "$work"

size=$(du -sk "$work" | cut -f 1)
mkdir "$work/DEBIAN"
(cd "$work" && find usr -type f -exec md5sum {} + >DEBIAN/md5sums)
sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" -e "s/@SIZE@/$size/" \
    -e "s/@MAINTAINER@/$maintainer/" "$source/control" >"$work/DEBIAN/control"
for script in conffiles postinst prerm postrm; do
    [ ! -e "$source/$script" ] || install -m "$([ $script = conffiles ] && echo 644 || echo 755)" "$source/$script" "$work/DEBIAN"
done
dpkg-deb --root-owner-group --build "$work" "$into/${package}_${version}_$architecture.deb" >/dev/null
