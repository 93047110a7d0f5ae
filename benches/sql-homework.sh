#!/bin/sh
# Grades classes for an SQL lab. It fails if a mark is wrong, or if ten times the tasks cost more than twelve times the time or the disk.
# It also prints the limit of what labrun can reach: the time in which one running server executes the same files, each in a new copy of the database.
# No two students have the same query, and none has the model's, so each right one is tried on other data. Every seventh answer is wrong.
# It needs Docker.
# usage: sql-homework.sh LABRUN [STUDENTS]   by default, 100
set -eu
labrun=$1
students=${2:-100}
work=$(mktemp -d)
server=labrun-bench-$$
trap 'docker rm -fv "$server" >/dev/null 2>&1; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

now() { echo $(($(date +%s%N) / 1000000)); }

# usage: write_class FOLDER STUDENTS TASKS
write_class() {
    "$labrun" init "$1/lab" --from sql >/dev/null 2>&1
    sed -i '/^    checks:/q' "$1/lab/lab.yaml"
    for task in $(seq "$3"); do
        echo "      - {use: query, id: t$task, with: {model: 'SELECT $task, city FROM orders WHERE amount >= 50'}}" >>"$1/lab/lab.yaml"
    done
    for student in $(seq "$2"); do
        mkdir -p "$1/all/s$student"
        points=0
        for task in $(seq "$3"); do
            condition='amount < 50'
            if [ $(((student + task) % 7)) -ne 0 ]; then
                condition="NOT $condition"
                points=$((points + 1))
            fi
            printf '%s\n' "-- Task $task" "SELECT $task, city AS city$student FROM orders WHERE $condition;" >>"$1/all/s$student/solution.sql"
        done
        echo "s$student,$points" >>"$1/deserved"
    done
}

# Sets `time` in ms and `disk` in KiB.
# usage: grade STUDENTS TASKS
grade() {
    class=$work/$1x$2
    rm -rf "$class"
    mkdir -p "$class"
    write_class "$class" "$1" "$2"
    start=$(now)
    "$labrun" grade "$class/all" --lab "$class/lab" --to "$class/marks" >"$class/output" 2>&1 || tail "$class/output"
    time=$(($(now) - start))
    disk=$(du -sk "$class/marks" | cut -f1)
    echo "$1 submissions of $2 tasks: $time ms, $disk KiB"
    sort -o "$class/deserved" "$class/deserved"
    tail -n +2 "$class/marks/marks.csv" | cut -d, -f1,2 | sort | diff "$class/deserved" -
}

# Runs the files of the last class.
on_one_server() {
    docker run -d --name "$server" --network none -e POSTGRES_HOST_AUTH_METHOD=trust postgres:17 -c fsync=off >/dev/null
    timeout 60 sh -c "until docker exec $server pg_isready -qh 127.0.0.1; do sleep 1; done"
    { echo 'CREATE DATABASE lab;'; printf '%s\n' '\c lab'; cat "$class/lab/project/schema.sql"; } | docker exec -i "$server" psql -qU postgres
    start=$(now)
    for file in "$class"/all/*/solution.sql; do
        printf '%s\n' 'CREATE DATABASE own TEMPLATE lab;' '\c own student' "$(cat "$file")" '\c postgres postgres' 'DROP DATABASE own WITH (FORCE);'
    done | docker exec -i "$server" psql -qU postgres -v ON_ERROR_STOP=1 >/dev/null
    echo "the limit, on one running server without a comparison: $(($(now) - start)) ms"
}

grade "$students" 5
on_one_server

grade 10 5
most_time=$((12 * time))
most_disk=$((12 * disk))
grade 10 50
[ "$time" -le "$most_time" ] && [ "$disk" -le "$most_disk" ]
