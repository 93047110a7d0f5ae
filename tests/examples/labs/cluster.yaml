lab: labrun/v1
name: cluster
title: A cluster with the names that the manual's fragments use
lang: en
topology:
  defaults:
    postgres:
      patroni:
        scope: main
        bootstrap: {dcs: {ttl: 30, synchronous_mode: true}}
        postgresql:
          pg_hba: [host replication replicator 0.0.0.0/0 md5, host all all 0.0.0.0/0 md5]
          authentication:
            superuser: {username: postgres, password: postgres}
            replication: {username: replicator, password: rep-pass}
  nodes:
    zoo: {kind: zookeeper}
    pg-a: {kind: postgres, needs: [zoo]}
    pg-b: {kind: postgres, needs: [zoo]}
    pg-master: {kind: postgres, needs: [zoo]}
    pg-slave: {kind: postgres, needs: [zoo]}
    main-a: {kind: postgres, needs: [zoo]}
    main-b: {kind: postgres, needs: [zoo]}
    haproxy: {kind: haproxy, needs: [pg-a, pg-b]}
    web: &web {kind: service, program: {command: [caddy, run]}, ports: {http: 8080}}
    app: *web
    example: {kind: postgres, needs: [zoo]}
parts:
  - id: steps
    title: Steps
    steps:
      - workload: {start: {name: visitors, http: {on: web, path: /}}}
      - cluster: {}
        expect: [cluster.leader is not none]
        capture: {table: "'t'", new_leader: cluster.leader, up: "[cluster.leader]"}
