#!/bin/sh
# Puts the official Rust into INTO, with its programs in INTO/bin, unless the Rust in PATH is new enough. Debian's packages
# are too old. Nothing outside INTO is changed.
#   RUSTUP_UPDATE_ROOT, RUSTUP_DIST_SERVER   a mirror, as for rustup
# usage: rust.sh INTO
set -eu
into=$1
# The rust-version of Cargo.toml. Reading it there would repeat the download after each change of that file.
version=1.100

have=$(rustc --version 2>/dev/null | cut -d ' ' -f 2)
if printf '%s\n' "$version" "$have" | sort --version-sort --check=quiet; then exit 0; fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
installer=${RUSTUP_UPDATE_ROOT:-https://static.rust-lang.org/rustup}/dist/$(uname -m)-unknown-linux-gnu/rustup-init
export RUSTUP_HOME="$work/rustup" CARGO_HOME="$work/cargo" RUSTUP_INIT_SKIP_PATH_CHECK=yes
# Every Debian and Ubuntu has apt's downloader, but the CI jobs of earlier courses do not install curl.
if ! /usr/lib/apt/apt-helper -o Acquire::Retries=3 -o APT::Sandbox::User=root download-file "$installer" "$work/rustup-init" ||
    ! chmod +x "$work/rustup-init" ||
    ! "$work/rustup-init" -y --quiet --no-modify-path --profile minimal --default-toolchain "$version" >/dev/null; then
    cat >&2 <<END

Rust $version could not be installed. Check that static.rust-lang.org can be reached, and try again.
Не удалось установить Rust $version. Проверьте, доступен ли static.rust-lang.org, и повторите попытку.
END
    exit 4
fi
rm -rf "$into"
mkdir -p "$(dirname "$into")"
mv "$RUSTUP_HOME"/toolchains/* "$into"
