set -e
until pg_isready -h master; do sleep 2; done
rm -rf "${PGDATA:?}"/*
PGPASSWORD=$POSTGRES_PASSWORD pg_basebackup -h master -U "$POSTGRES_USER" -D "$PGDATA" -X stream -R
chown -R postgres "$PGDATA"
chmod 700 "$PGDATA"
exec gosu postgres postgres
