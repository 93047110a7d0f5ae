x-common: &common
  image: postgres:15
  user: postgres
  restart: always
  healthcheck: {test: pg_isready -h 127.0.0.1, interval: 2s, retries: 60}

services:
  postgres_replica:
    <<: *common
    ports: ["5433:5432"]
    environment: {PGUSER: copier, PGPASSWORD: copier-word}
    command: |
      bash -c "
      until pg_basebackup -h postgres_primary -D /var/lib/postgresql/data -R --slot=first; do sleep 1; done
      chmod 700 /var/lib/postgresql/data
      postgres"
    depends_on:
      postgres_primary: {condition: service_healthy}
  postgres_primary:
    <<: *common
    ports: ["5432:5432"]
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: shop-word
      POSTGRES_HOST_AUTH_METHOD: "scram-sha-256\nhost replication all all scram-sha-256"
      POSTGRES_INITDB_ARGS: --data-checksums
    volumes: ["./init.sql:/docker-entrypoint-initdb.d/init.sql"]
