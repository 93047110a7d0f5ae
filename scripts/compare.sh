#!/bin/sh
# Compares labrun-agent with Patroni by `labrun compare`: five faults with the settings of the reference lab. Takes half an
# hour, and writes docs/compare.md and docs/compare.svg.
#   LABRUN_COMPARE_ROUNDS   how often each fault is injected (5)
set -eu
cd "$(dirname "$0")/.."
rounds="${LABRUN_COMPARE_ROUNDS:-5}"
LABRUN_PATRONI="${LABRUN_PATRONI:-${LABRUN_PATRONI_DIR:-/opt/labrun-patroni}/bin/patroni}"
export LABRUN_PATRONI
"${CARGO:-cargo}" build --release --locked --workspace
labrun=target/release/labrun
work=$(mktemp -d)
chmod 755 "$work"
trap '"$labrun" destroy --all --output "$work/out" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
for agent in labrun patroni; do
    mkdir -p "$work/$agent"
    cp -r benches/agents/. "$work/$agent/"
    sed -i "s/agent: labrun/agent: $agent/" "$work/$agent/lab.yaml"
    # A run that does not pass is a result too; the comparison shows it.
    "$labrun" run "$work/$agent" --name "$agent" --no-publish --lang en --output "$work/out" --repeat "$rounds" || true
    "$labrun" destroy --name "$agent" --output "$work/out"
done
# The series of an agent, or its run if there was only one round.
measured() {
    series=$(find "$work/out/$1/runs/series" -mindepth 1 -maxdepth 1 -type d 2>/dev/null || true)
    echo "${series:-$work/out/$1/runs/latest}"
}
"$labrun" compare "$(measured labrun)" "$(measured patroni)" --names labrun-agent Patroni --lang en --to docs

# Insert the method below the title.
page=docs/compare.md
{
    head -n 1 "$page"
    cat <<END

\`make compare\` runs five faults of the leader with each agent, $rounds times, with ttl 30, loop_wait 10, retry_timeout 10, synchronous mode
and HAProxy with inter 3s, fall 3, rise 2. Machine: $(nproc) cores, $(uname -s). Each cell has the median of all rounds, and the minimum and
maximum in parentheses. A round passes only if no acknowledged write was lost and never two nodes accepted writes at the same time.

| check | fault |
| --- | --- |
| stop | SIGTERM to the node |
| kill | SIGKILL to all processes of the node |
| crash | SIGKILL to the postmaster |
| freeze | SIGSTOP to the agent for 40 s |
| isolate | no connection to any other node for 40 s |

[benchmark.md](benchmark.md) measures more faults with another client, so its figures differ slightly.
END
    tail -n +2 "$page"
} >"$work/compare.md"
cp "$work/compare.md" "$page"
