services:
  primary:
    image: postgres:15
    command: postgres -c hba_file=/etc/pg_hba.conf -c wal_log_hints=on -c wal_keep_size=1GB
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    volumes: ["./pg_hba.conf:/etc/pg_hba.conf"]
  backup:
    image: postgres:15
    command: sh -c 'until pg_basebackup -h primary -U postgres -D /copy -c fast; do sleep 1; done'
    volumes: ["copy:/copy"]
  standby:
    image: postgres:15
    command: [postgres, -c, primary_conninfo=host=primary user=postgres]
    volumes: ["copy:/var/lib/postgresql/data"]
    depends_on:
      backup: {condition: service_completed_successfully}
volumes: {copy: {}}
