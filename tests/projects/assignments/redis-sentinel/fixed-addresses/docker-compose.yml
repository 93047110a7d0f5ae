services:
  redis-master:
    build: .
    command: redis-server /etc/redis.conf
    volumes: ["./redis.conf:/etc/redis.conf"]
    ports: ["6379:6379"]
    networks: {redis: {ipv4_address: 10.213.7.10}}
  redis-slave-1:
    build: .
    command: redis-server /etc/redis.conf --replicaof 10.213.7.10 6379
    volumes: ["./redis.conf:/etc/redis.conf"]
    ports: ["6380:6379"]
    networks: {redis: {ipv4_address: 10.213.7.11}}
  redis-slave-2:
    build: .
    command: redis-server /etc/redis.conf --replicaof 10.213.7.10 6379
    volumes: ["./redis.conf:/etc/redis.conf"]
    ports: ["6381:6379"]
    networks: {redis: {ipv4_address: 10.213.7.12}}
  redis-sentinel-1:
    build: .
    command: redis-sentinel /etc/sentinel.conf
    volumes: ["./sentinel.conf:/etc/sentinel.conf"]
    networks: {redis: {ipv4_address: 10.213.7.21}}
  redis-sentinel-2:
    build: .
    command: redis-sentinel /etc/sentinel.conf
    volumes: ["./sentinel.conf:/etc/sentinel.conf"]
    networks: {redis: {ipv4_address: 10.213.7.22}}
  redis-sentinel-3:
    build: .
    command: redis-sentinel /etc/sentinel.conf
    volumes: ["./sentinel.conf:/etc/sentinel.conf"]
    networks: {redis: {ipv4_address: 10.213.7.23}}
networks:
  redis:
    ipam: {config: [{subnet: 10.213.7.0/24}]}
