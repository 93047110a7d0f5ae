services:
  primary:
    build: .
    container_name: redis_primary
    command: redis-server --protected-mode no --replica-announce-ip redis_primary
  replica1:
    build: .
    command: redis-server --protected-mode no --replica-announce-ip replica1 --replicaof redis_primary 6379
  replica2:
    build: .
    command: redis-server --protected-mode no --replica-announce-ip replica2 --replicaof redis_primary 6379
  sentinel1: &sentinel
    build: .
    command: redis-sentinel sentinel.conf
    depends_on: [primary, replica1, replica2]
  sentinel2: *sentinel
  sentinel3: *sentinel
