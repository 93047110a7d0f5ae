services:
  db1:
    image: postgres:15
    container_name: pgmaster
    command: -c port=6432 -c wal_log_hints=on -c wal_keep_size=64MB
    environment: [POSTGRES_PASSWORD_FILE=/run/secrets/admin]
    secrets: [admin]
    volumes: ["./master:/docker-entrypoint-initdb.d:ro", "main:/var/lib/postgresql/data"]
    networks: [pgnet]
  db2: &standby
    image: postgres:15
    entrypoint: /follow.sh
    secrets: [admin]
    volumes: ["./follow.sh:/follow.sh:ro"]
    networks: [pgnet]
  db3: *standby
networks: {pgnet: {}}
volumes: {main: {}}
secrets:
  admin: {file: ./admin.txt}
