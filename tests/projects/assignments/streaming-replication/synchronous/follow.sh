#!/bin/sh
export PGPASSWORD="$(cat /run/secrets/admin)"
while [ ! -s "$PGDATA/PG_VERSION" ]; do
  pg_basebackup -h pgmaster -p 6432 -U postgres -D "$PGDATA" -R -c fast || sleep 1
done
exec docker-entrypoint.sh postgres
