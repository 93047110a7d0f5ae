services:
  web:
    build: web
    user: "1000:1000"
    env_file: .env
    environment: [PGHOST=storage, PGDATABASE=shop, PORT=80]
    sysctls: {net.ipv4.ip_unprivileged_port_start: 0}
    ports: ["127.0.0.1:8080:80"]
    volumes: ["./notes.pl:/srv/app/notes.pl:ro"]
    networks: [front, back]
    restart: unless-stopped
    depends_on:
      migrate: {condition: service_completed_successfully}
  migrate:
    image: postgres:15
    entrypoint: [sh, -c, "until psql -h storage -d shop -f /schema.sql; do sleep 1; done"]
    env_file: .env
    volumes: ["./schema.sql:/schema.sql"]
    networks: [back]
  storage:
    image: postgres:15
    env_file: .env
    expose: [5432]
    volumes: ["./data:/var/lib/postgresql/data"]
    networks: [back]
    healthcheck:
      test: [CMD, pg_isready, -U, shop]
      interval: 2s
networks: {front: {}, back: {}}
