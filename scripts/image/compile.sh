#!/bin/sh
# Compiles labrun. The Dockerfile runs the three steps in separate layers; the last one also works alone.
# usage: compile.sh quick|release|dev dependencies|libraries|programs INTO
set -eu
profile=$1 step=$2 into=$3
cargo=${CARGO:-cargo}
target=${CARGO_TARGET_DIR:-target}
export CARGO_INCREMENTAL=0

too_little_memory() {
    cat >&2 <<END

Not enough memory to compile labrun ($1). It needs 2 GB. Stop other containers, or give Docker more:
in Docker Desktop under Settings > Resources, with WSL 2 as memory= in .wslconfig.
Не хватает памяти, чтобы скомпилировать labrun ($1). Нужно 2 ГБ. Остановите другие контейнеры или выделите Docker больше:
в Docker Desktop — в Settings > Resources, с WSL 2 — параметром memory= в .wslconfig.
END
    exit 4
}

# Docker Desktop often has many cores and little memory, and cargo would start a compiler for each core.
free_mib=$(awk '/^(MemAvailable|SwapFree):/ { sum += $2 } END { print int(sum / 1024) }' /proc/meminfo)
[ "$free_mib" -ge 1024 ] || too_little_memory "$free_mib MiB"
jobs=$((free_mib / 1024))
[ "$jobs" -ge "$(nproc)" ] || export CARGO_BUILD_JOBS=$jobs

build() {
    if [ "$profile" = quick ]; then
        linker=''
        if command -v mold >/dev/null; then linker='mold -run'; fi
        $linker "$cargo" build --config scripts/first-build.toml --locked --bin labrun
    else
        sh scripts/static.sh "$profile" --bin labrun --bin labrun-agent --workspace >/dev/null
    fi
}

host() { rustc -vV | sed -n 's/^host: //p'; }

# Removes what `build` has made of these packages.
clean() {
    [ "$profile" = quick ] || set -- "$@" --profile "$profile" --target "$(host)"
    "$cargo" clean --quiet --locked "$@" || exit 1
}

# The CI job of a course runs this step alone, with no Rust or with Debian's.
if [ "$step:$profile" = programs:quick ]; then
    rust=$(realpath -m "$target/rust")
    PATH=$rust/bin:$PATH
    sh scripts/image/rust.sh "$rust"
fi

case $step:$profile in
# Link-time optimisation is most of a release build, and the last step would repeat it.
libraries:release) exit 0 ;;
libraries:*) mkdir -p labs checks templates docs/errors ;;
# The copied files can be older than the last step, and cargo would not see them.
programs:*) clean --package labrun-builtin ;;
esac

log=$(mktemp)
trap 'rm -f "$log" "$log.done"' EXIT
{ build && touch "$log.done"; } 2>&1 | tee "$log" >&2
if [ ! -e "$log.done" ]; then
    if grep -q SIGKILL "$log"; then too_little_memory SIGKILL; fi
    exit 1
fi

mkdir -p "$into"
[ -e "$into/THIRD-PARTY-LICENCES" ] || sh scripts/image/licences.sh >"$into/THIRD-PARTY-LICENCES"

case $step:$profile in
# The empty programs must not count as built.
dependencies:*) clean --workspace ;;
programs:quick) install -s -m 755 "$target/debug/labrun" "$into" ;;
programs:*)
    built=$target/$(host)/$(echo "$profile" | sed 's/^dev$/debug/')
    install -s -m 755 "$built/labrun" "$built/labrun-agent" "$into"
    ;;
esac
