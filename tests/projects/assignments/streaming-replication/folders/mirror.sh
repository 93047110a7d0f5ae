set -e
until pg_isready -h source; do sleep 1; done
[ -d "$PGDATA/base" ] || pg_basebackup -h source -U postgres -D "$PGDATA" -c fast
touch "$PGDATA/standby.signal"
exec docker-entrypoint.sh postgres -c "primary_conninfo=host=source user=postgres"
