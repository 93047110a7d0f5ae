services:
  first:
    image: postgres:15
    command: postgres -c hba_file=/etc/pg_hba.conf -c wal_log_hints=on -c wal_keep_size=1GB
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    volumes:
      - ./pg_hba.conf:/etc/pg_hba.conf
      - first:/var/lib/postgresql
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, retries: 120}
  second:
    image: postgres:15
    user: postgres
    command: sh -c 'test -s $$PGDATA/PG_VERSION || pg_basebackup -h first -D $$PGDATA -R -c fast; chmod 700 $$PGDATA; exec postgres'
    depends_on:
      first: {condition: service_healthy}
volumes: {first: {}}
