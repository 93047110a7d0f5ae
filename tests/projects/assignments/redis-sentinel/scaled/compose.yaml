services:
  sentinel:
    build: .
    command: /sentinel.sh
    environment: [DOWN_AFTER=3000]
    volumes: ["./sentinel.sh:/sentinel.sh:ro"]
    depends_on: [master, slave]
    deploy: {replicas: 3}
  slave:
    build: .
    command: redis-server --protected-mode no --min-replicas-to-write 1 --slaveof master 6379
    deploy: {replicas: 2}
  master:
    build: .
    restart: always
    command: redis-server --protected-mode no --min-replicas-to-write 1
