# yaml-language-server: $schema=../../schema/lab.schema.json
#
# 500 clients reconnect after a failover, with and without PgBouncer.
lab: labrun/v1
name: connection-storm

title:
  ru: "Лабораторная работа: шторм подключений"
  en: "Lab: a connection storm"
topic:
  ru: "max_connections, PgBouncer и аварийные переключения"
  en: "max_connections, PgBouncer and failovers"
goal:
  ru: >-
    После сбоя лидера все клиенты подключаются к новому одновременно. Измерить, через сколько времени снова могут писать все 500
    клиентов: когда каждому нужно своё соединение с PostgreSQL и когда их обслуживает PgBouncer с 20 соединениями.
  en: >-
    After the leader fails, all clients connect to the new one at the same time. Measure when all 500 clients can write again: if each
    of them needs its own connection to PostgreSQL, and if PgBouncer serves them with 20 connections.

about:
  audience: {ru: администраторы, en: administrators}
  takes: 24s
  after: [pgbouncer]
  learn:
    - {ru: "измерять, сколько времени клиенты подключаются после сбоя", en: measure how long clients need to connect again after a failover}

topology:
  defaults:
    postgres:
      patroni:
        scope: connection-storm
        bootstrap:
          dcs:
            ttl: 20
            loop_wait: 5
            retry_timeout: 5
            postgresql:
              parameters: {max_connections: 600}
          pg_hba:
            - host replication replicator 0.0.0.0/0 md5
            - host all all 0.0.0.0/0 md5
        postgresql:
          authentication:
            superuser: {username: postgres, password: postgres}
            replication: {username: replicator, password: rep-pass}
    haproxy:
      settings: {maxconn: 1200, server_maxconn: 600, timeout_connect: 1s, inter: 1s, fall: 2, rise: 1}
    pgbouncer:
      settings:
        pool_mode: transaction
        max_client_conn: 600
        default_pool_size: 20
        server_login_retry: 1
        query_wait_timeout: 60
  nodes:
    zoo: {kind: zookeeper}
    pg-a: {kind: postgres, needs: [zoo]}
    pg-b: {kind: postgres, needs: [zoo, pg-a]}
    haproxy: {kind: haproxy, needs: [pg-a, pg-b], publish: {sql: 5000, stats: 7000}}
    pgbouncer: {kind: pgbouncer, needs: [haproxy], publish: {sql: 6432}}

parts:
  - id: setup
    title:
      ru: Кластер готов
      en: The cluster is ready
    text:
      ru: Поднять кластер из двух узлов PostgreSQL, HAProxy и PgBouncer.
      en: Bring up a cluster of two PostgreSQL nodes, HAProxy and PgBouncer.
    checks:
      - use: cluster-ready
        with: {sync_standbys: 0}

  - id: direct
    title:
      ru: Без PgBouncer
      en: Without PgBouncer
    text:
      ru: >-
        500 клиентов пишут через HAProxy, каждый на своём соединении с PostgreSQL. Остановить лидера и дождаться, пока все снова смогут
        писать.
      en: >-
        500 clients write through HAProxy, each on its own connection to PostgreSQL. Stop the leader, and wait until all of them can write
        again.
    needs: [setup]
    checks:
      - use: connection-storm
        points: 3
        figures:
          - title: {ru: Соединений с лидером без PgBouncer, en: Connections to the leader without PgBouncer}
            step: connections
            count: first
          - title:
              ru: От остановки до возобновления записи у всех клиентов, без PgBouncer
              en: Without PgBouncer, time from the stop until all clients wrote again
            step: judge
            ms: back_ms
          - title: {ru: Неудачных операций без PgBouncer, en: Failed operations without PgBouncer}
            step: judge
            count: paths.proxy.rejected + paths.proxy.indeterminate
          - title: {ru: Потеряно подтверждённых записей без PgBouncer, en: Acknowledged writes lost without PgBouncer}
            step: judge
            count: lost_count
            of: acked

  - id: pooled
    title:
      ru: С PgBouncer
      en: With PgBouncer
    text:
      ru: Повторить то же с клиентами, которые подключены к PgBouncer.
      en: Repeat this with clients that are connected to PgBouncer.
    needs: [direct]
    checks:
      - use: pooled-storm
        points: 3
        figures:
          - title: {ru: Соединений с лидером через PgBouncer, en: Connections to the leader with PgBouncer}
            step: connections
            count: first
          - title:
              ru: От остановки до возобновления записи у всех клиентов, с PgBouncer
              en: With PgBouncer, time from the stop until all clients wrote again
            step: judge
            ms: back_ms
          - title: {ru: Неудачных операций с PgBouncer, en: Failed operations with PgBouncer}
            step: judge
            count: paths.pooler.rejected + paths.pooler.indeterminate
          - title: {ru: Потеряно подтверждённых записей с PgBouncer, en: Acknowledged writes lost with PgBouncer}
            step: judge
            count: lost_count
            of: acked

questions:
  - id: storm-pooler
    ask:
      ru: Что меняет PgBouncer, когда лидер отказал?
      en: What does PgBouncer change when the leader fails?
    answer: storm-pooler
  - id: storm-size
    ask:
      ru: Почему 500 клиентам хватает 20 соединений?
      en: Why are 20 connections enough for 500 clients?
    answer: storm-size
  - id: storm-limit
    ask:
      ru: Что произойдёт, если max_connections меньше числа клиентов?
      en: What happens if max_connections is lower than the number of clients?
    answer: storm-limit
