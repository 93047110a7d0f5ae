#!/bin/sh
# Runs every lab that you changed, and writes the reports to reports/. The CI job uses this script, and you can run it, too:
# sh ci/check.sh
set -u
cd "$(dirname "$0")/.." || exit 1

changed=""
failed=""
for folder in labs/*/; do
    folder=${folder%/}
    # This file contains the digests of the labs as you got them.
    if grep " $folder/" ci/given.sha256 | sha256sum --check --status 2>/dev/null; then
        continue
    fi
    changed="$changed $folder"
    echo "== $folder"
    backend=local
    # An upgrade needs two versions of PostgreSQL. If this machine does not have them, containers do.
    if grep -q '^  upgrade:' "$folder/lab.yaml" && ! labrun doctor "$folder" >/dev/null 2>&1; then
        backend=docker
    fi
    labrun run "$folder" --backend "$backend" --no-publish --lang COURSE_LANG --clean --output "reports/${folder#labs/}" || failed="$failed $folder"
done

if [ -n "$failed" ]; then
    echo "Not all checks passed:$failed" >&2
    exit 1
fi
if [ -z "$changed" ]; then
    echo "You have not changed a lab yet, so there is nothing to run."
else
    echo "All checks passed:$changed"
fi
