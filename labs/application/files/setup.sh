#!/bin/sh
# Creates the database $PGDATABASE, and loads schema.sql into it in one transaction. It runs at each start of the node.
set -eu
rm -f done
until psql -d postgres -Atc 'SELECT NOT pg_is_in_recovery()' | grep -q t; do sleep 1; done

psql -d postgres -v ON_ERROR_STOP=1 -v name="$PGDATABASE" <<'SQL'
SELECT format('CREATE DATABASE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'name') \gexec
SQL

# A schema from pg_dump cannot be loaded twice.
if [ "$(psql -Atc 'SELECT count(*) FROM pg_stat_user_tables')" = 0 ]; then
    psql -v ON_ERROR_STOP=1 --single-transaction -f schema.sql
fi

touch done
trap 'exit 0' TERM
sleep infinity &
wait
