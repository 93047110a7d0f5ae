version: "3.8"
services:
  master:
    build: ./master
    env_file: db.env
    ports: ["15432:5432"]
  slave:
    build: ./slave
    env_file: db.env
    ports: ["15433:5432"]
    depends_on: [master]
