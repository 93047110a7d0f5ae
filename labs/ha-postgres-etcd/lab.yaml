# yaml-language-server: $schema=../../schema/lab.schema.json
#
# The reference lab on etcd: three etcd servers, any one of which may fail.
lab: labrun/v1
name: ha-postgres-etcd

title:
  ru: "Лабораторная работа: кластер PostgreSQL на etcd"
  en: "Lab: a PostgreSQL cluster on etcd"
topic:
  ru: "Отказоустойчивый кластер PostgreSQL (Patroni + etcd + HAProxy)"
  en: "HA Postgres Cluster (Patroni + etcd + HAProxy)"
goal:
  ru: >-
    Развернуть высокодоступный кластер PostgreSQL, состояние которого хранят три сервера etcd. Доказать измерениями, что
    он переживает и остановку своего лидера, и отказ лидера etcd, не теряя подтверждённых записей.
  en: >-
    Deploy a highly available PostgreSQL cluster that keeps its state in three etcd servers. Prove by measurement that it
    survives both a stop of its own leader and the failure of etcd's leader without losing an acknowledged write.

about:
  audience: {ru: администраторы, en: administrators}
  takes: 49s
  after: [ha-postgres]
  learn:
    - {ru: отличать сбой лидера etcd от сбоя лидера PostgreSQL, en: tell a failure of etcd's leader from one of PostgreSQL's leader}

attach: {add_statistics: true}

topology:
  defaults:
    etcd:
      image: quay.io/coreos/etcd:v3.5.21
      settings:
        heartbeat-interval: 100
        election-timeout: 1000

    postgres:
      image: postgres:15
      # Part of a Patroni configuration file. labrun adds name, restapi, etcd3 and, under postgresql, the
      # addresses and directories of each node.
      patroni:
        scope: etcd_lab
        bootstrap:
          dcs:
            ttl: 30
            loop_wait: 10
            retry_timeout: 10
            maximum_lag_on_failover: 1048576
            master_start_timeout: 300
            synchronous_mode: true
            postgresql:
              use_pg_rewind: true
              use_slots: true
              parameters:
                wal_level: replica
                hot_standby: "on"
                wal_keep_segments: 8
                max_wal_senders: 10
                max_replication_slots: 10
                wal_log_hints: "on"
                archive_mode: "always"
                archive_timeout: 1800s
                archive_command: mkdir -p /tmp/wal_archive && test ! -f /tmp/wal_archive/%f && cp %p /tmp/wal_archive/%f
          pg_hba:
            - host replication replicator 0.0.0.0/0 md5
            - host all all 0.0.0.0/0 md5
        postgresql:
          authentication:
            replication:
              username: replicator
              password: rep-pass
            superuser:
              username: postgres
              password: postgres
        tags:
          nofailover: false
          noloadbalance: false
          clonefrom: false
          nosync: false

    haproxy:
      image: haproxy:2.4
      settings:
        maxconn: 100
        server_maxconn: 100
        retries: 2
        timeout_client: 30m
        timeout_connect: 4s
        timeout_server: 30m
        timeout_check: 5s
        check_path: /
        inter: 3s
        fall: 3
        rise: 2
        shutdown_sessions: true

  nodes:
    etcd-1:
      kind: etcd
      publish:
        client: 2379
    etcd-2:
      kind: etcd
    etcd-3:
      kind: etcd
    pg-master:
      kind: postgres
      needs: [etcd-1, etcd-2, etcd-3]
      member: postgresql0
      publish:
        sql: 5433
        rest: 8008
    pg-slave:
      kind: postgres
      needs: [etcd-1, etcd-2, etcd-3, pg-master]
      member: postgresql1
      publish:
        sql: 5434
        rest: 8009
    haproxy:
      kind: haproxy
      needs: [pg-master, pg-slave]
      publish:
        sql: 5000
        stats: 7000

parts:
  - id: setup
    title:
      ru: Подготовка и запуск
      en: Preparation and start
    text:
      ru: >-
        Запустить три сервера etcd, два узла PostgreSQL и HAProxy; по журналам и ключам etcd увидеть, какой узел стал
        лидером, а какой — его синхронной репликой.
      en: >-
        Start three etcd servers, two PostgreSQL nodes and HAProxy; see from the logs and from the keys in etcd which node
        became the leader and which one its synchronous standby.
    files: [Dockerfile, postgres0.yml, postgres1.yml, docker-compose.yml, haproxy.cfg]
    checks:
      - {use: cluster-ready, with: {proxy: false}}
      - {use: routing, points: 0}

  - id: etcd-leader
    title:
      ru: Отказ лидера etcd
      en: The leader of etcd fails
    text:
      ru: >-
        Пока клиенты пишут, убить сервер etcd, который ведёт остальные. Двух оставшихся достаточно: аренда лидера
        PostgreSQL сохраняется, и запись не прерывается.
      en: >-
        While clients write, kill the etcd server that leads the others. The remaining two are enough: PostgreSQL's leader
        keeps its lease, and writes continue.
    needs: [setup]
    checks:
      - use: ensemble-leader-lost
        figures:
          - title:
              ru: Самая долгая пауза в записи, когда {{ dcs }} потерял лидера
              en: Longest pause between writes when {{ dcs }} lost its leader
            step: judge
            ms: "[paths.proxy.gap_ms, paths.direct.gap_ms] | max"
          - title: {ru: Потеряно подтверждённых записей, en: Acknowledged writes lost}
            step: judge
            count: lost_count
            of: acked

  - id: failover
    title:
      ru: Отказ лидера PostgreSQL
      en: The leader of PostgreSQL fails
    text:
      ru: >-
        Пока клиенты пишут, остановить лидера PostgreSQL; измерить, сколько времени запись была недоступна, и проверить, не
        потеряна ли хоть одна подтверждённая запись.
      en: >-
        While clients write, stop PostgreSQL's leader; measure how long writes were unavailable, and check whether any
        acknowledged write was lost.
    needs: [setup]
    checks:
      - use: failover
        figures:
          - title: {ru: Перерыв в записи через HAProxy, en: Writes unavailable through HAProxy}
            step: judge
            ms: paths.proxy.gap_ms
          - title: {ru: Перерыв в записи напрямую, en: Writes unavailable on direct connections}
            step: judge
            ms: paths.direct.gap_ms
          - title: {ru: Потеряно подтверждённых записей, en: Acknowledged writes lost}
            step: judge
            count: lost_count
            of: acked

  - id: rejoin
    title:
      ru: Автоматическое восстановление
      en: Automatic recovery
    text:
      ru: >-
        Запустить старого лидера снова и проверить, что он становится синхронной репликой нового и получает строки,
        записанные без него.
      en: >-
        Start the old leader again, and check that it becomes a synchronous standby of the new one and receives the rows
        written while it was down.
    needs: [failover]
    checks:
      - use: rejoin

questions:
  - id: quorum
    ask:
      ru: Сколько из трёх серверов etcd могут отказать одновременно?
      en: How many of the three etcd servers can fail at the same time?
    answer: etcd-quorum
  - id: lease
    ask:
      ru: Почему упавший лидер не остаётся лидером навсегда?
      en: Why does a crashed leader not stay leader forever?
    answer: etcd-lease
  - id: ports
    ask:
      ru: Зачем серверу etcd два порта, 2379 и 2380?
      en: Why does an etcd server have two ports, 2379 and 2380?
    answer: etcd-ports
