services:
  node1:
    build: .
    command: [redis-server, --port, "7001", --protected-mode, "no", --min-replicas-to-write, "1", --replicaof, node2, "7002"]
  node2:
    build: .
    command: [redis-server, --port, "7002", --protected-mode, "no", --min-replicas-to-write, "1"]
  node3:
    build: .
    command: [redis-server, --port, "7003", --protected-mode, "no", --min-replicas-to-write, "1", --replicaof, node2, "7002"]
  s1:
    build: .
    command: sh -c "cp /conf/sentinel.conf . && redis-server sentinel.conf --sentinel --port 27001"
    volumes: ["./conf:/conf:ro"]
  s2:
    build: .
    command: sh -c "cp /conf/sentinel.conf . && redis-server sentinel.conf --sentinel --port 27002"
    volumes: ["./conf:/conf:ro"]
  s3:
    build: .
    command: sh -c "cp /conf/sentinel.conf . && redis-server sentinel.conf --sentinel --port 27003"
    volumes: ["./conf:/conf:ro"]
