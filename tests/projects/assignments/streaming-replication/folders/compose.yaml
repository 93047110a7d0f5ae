services:
  source:
    image: postgres:15
    command: postgres -c wal_log_hints=on -c wal_keep_size=200MB
    environment:
      POSTGRES_PASSWORD: example-Kd82m
      PGDATA: /data/pg
    volumes:
      - ./source-data:/data
      - ./allow.sh:/docker-entrypoint-initdb.d/allow.sh
  mirror:
    image: postgres:15
    entrypoint: [sh, /mirror.sh]
    environment:
      PGPASSWORD: example-Kd82m
      PGDATA: /data/pg
    volumes:
      - ./mirror-data:/data
      - ./mirror.sh:/mirror.sh
