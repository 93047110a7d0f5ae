#!/bin/sh
# Unpacks Docker's client, Buildx and Compose from newer releases of Debian. They need only the C library.
# usage: client.sh INTO
set -eu
into=$1
mkdir -p "$into/usr/bin" "$into/usr/libexec" "$into/usr/share"

# usage: unpack RELEASE PACKAGE...
unpack() (
    release=$1
    shift
    cd "$(mktemp -d)" || exit
    cp -R /etc/apt/sources.list.d sources
    sed -i "s/bookworm/$release/g" sources/*
    # The index of a release that is still being prepared expires within days, also on a mirror. Its signature is still checked.
    apt="apt-get -o Dir::Etc::SourceParts=$PWD/sources -o Acquire::Check-Valid-Until=false -o Acquire::Retries=3"
    # A release that is still being prepared may lack the suites for updates.
    $apt update || true
    $apt download "$@" || exit
    for package in *.deb; do dpkg --extract "$package" unpacked || exit; done
    cp -R unpacked/usr/libexec/docker "$into/usr/libexec/" 2>/dev/null || true
    cp unpacked/usr/bin/docker "$into/usr/bin/" 2>/dev/null || true
    cp -R unpacked/usr/share/doc "$into/usr/share/"
)

unpack trixie docker-buildx docker-cli
# Debian 13's Compose 2.26 rejects some newer keys, so Debian 14's is preferred. That release still changes, and its
# Compose may come to need a newer C library.
if ! unpack forky docker-compose || ! "$into/usr/libexec/docker/cli-plugins/docker-compose" version; then
    echo "Debian 14's Compose cannot be used, for the reason above. The image gets Debian 13's older one." >&2
    unpack trixie docker-compose
fi
