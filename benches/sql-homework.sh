#!/bin/sh
# Grades a class for an SQL lab, and prints the time, the largest memory of a process, and how often each mark was given.
# No query has the text of its model, so each right one is tried on other data.
# Of ten submissions, seven are right, two give wrong rows and one has a syntax error. It needs Docker and GNU time.
# usage: sql-homework.sh LABRUN [COUNT [LAB]]   by default, 100 submissions for the lab of `labrun init --from sql`
set -eu
labrun=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
lab=${3:-$work/lab}
[ "$#" -ge 3 ] || "$labrun" init "$lab" --from sql >/dev/null
for number in $(seq "${2:-100}"); do
    case $number in
    *[37]) filter='' ;;
    *0) filter='WHERE' ;;
    *) filter='WHERE is_paid' ;;
    esac
    mkdir -p "$work/all/student$number"
    echo "SELECT city FROM orders GROUP BY city; SELECT max(amount), min(amount) FROM orders;
SELECT city, sum(amount) AS sum$number FROM orders $filter GROUP BY city ORDER BY 2 DESC;" >"$work/all/student$number/solution.sql"
done
env time -o "$work/time" -f '%e s, %M KiB' "$labrun" grade "$work/all" --lab "$lab" --to "$work/marks" >"$work/output" 2>&1 || tail "$work/output"
cat "$work/time"
tail -n +2 "$work/marks/marks.csv" | cut -d, -f2-4 | sort | uniq -c
