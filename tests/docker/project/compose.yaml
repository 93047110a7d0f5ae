# A project with most of what real ones have. Its programs need only the image of PostgreSQL.
services:
  web_app:
    build:
      context: app
      target: server
      args: {BASE: "${LABRUN_IMAGE_PREFIX:-}postgres:15"}
    image: labrun-test-users-own-image
    env_file: [web.env]
    environment: &login {PGHOST: notes_db, PGPORT: "5433", PGUSER: notes, PGPASSWORD: "${NOTES_PASSWORD}"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    ports: ["3000:3000"]
    restart: always
  worker:
    image: postgres:15
    command: [sh, -c, "echo \"worker $$(cat /app/greeting)\"; touch /app/written; exec sleep infinity"]
    init: true
    volumes: ["./app:/app"]
    deploy: {replicas: 2}
  migrate:
    image: postgres:15
    environment: *login
    command: [psql, -c, "CREATE TABLE orders (number bigint)"]
    depends_on: {db: {condition: service_healthy}}
  db:
    image: postgres:15
    container_name: notes_db
    command: [postgres, -p, "5433", -c, max_connections=77, -c, work_mem=7MB]
    environment: {POSTGRES_USER: notes, POSTGRES_PASSWORD: "${NOTES_PASSWORD}", PGPORT: "5433"}
    volumes: ["./data:/var/lib/postgresql/data", "./initdb:/docker-entrypoint-initdb.d:ro"]
    healthcheck: {test: [CMD, pg_isready, -U, notes], interval: 2s}
