# yaml-language-server: $schema=../../schema/lab.schema.json
#
# A short outage through HAProxy: port 5000 learns about a new leader from the DCS, port 5001 only from health checks.
# Then early takeovers, in which the standbys do not wait for the lease of a killed leader.
lab: labrun/v1
name: fast-failover

title:
  ru: "Лабораторная работа: быстрая смена лидера"
  en: "Lab: fast failover"
topic:
  ru: "HAProxy, проверки состояния, ключ лидера в {{ dcs }} и досрочная замена лидера"
  en: "HAProxy, health checks, the leader key in {{ dcs }} and early takeovers"
goal:
  ru: >-
    Оба порта HAProxy ведут на лидера. Порт 5001 узнаёт о новом лидере из проверок состояния, а порт 5000 — из {{ dcs }}, через
    `labrun-agent route`. Остановить лидера под нагрузкой и измерить, насколько быстрее порт 5000 снова принимает запись.
    Затем убить лидера в кворумном и в асинхронном режиме и доказать, что реплики заменяют его, не дожидаясь конца аренды.
  en: >-
    Both ports of HAProxy lead to the leader. Port 5001 learns about a new leader from health checks, port 5000 from {{ dcs }}, through
    `labrun-agent route`. Stop the leader under load, and measure how much earlier port 5000 accepts writes again. Then kill the
    leader in quorum mode and in asynchronous mode, and prove that the standbys replace it before its lease expires.

about:
  audience: {ru: администраторы, en: administrators}
  takes: 28s
  after: [ha-postgres]
  learn:
    - {ru: "сокращать перерыв в записи, который добавляет HAProxy", en: shorten the outage that HAProxy adds to a failover}
    - {ru: "заменять убитого лидера до конца его аренды", en: replace a killed leader before its lease expires}

topology:
  defaults:
    postgres:
      patroni:
        scope: fast-failover
        bootstrap:
          dcs: {ttl: 20, loop_wait: 5, retry_timeout: 5, synchronous_mode: true, postgresql: {use_pg_rewind: true}}
          pg_hba:
            - host replication replicator 0.0.0.0/0 md5
            - host all all 0.0.0.0/0 md5
        postgresql:
          authentication:
            superuser: {username: postgres, password: postgres}
            replication: {username: replicator, password: rep-pass}
    haproxy:
      settings: {inter: 3s, fall: 3, rise: 2}
  nodes:
    zoo: {kind: zookeeper}
    pg-a: {kind: postgres, needs: [zoo]}
    pg-b: {kind: postgres, needs: [zoo, pg-a]}
    pg-c: {kind: postgres, needs: [zoo, pg-a]}
    haproxy:
      kind: haproxy
      needs: [pg-a, pg-b, pg-c]
      settings:
        route: store                    # labrun-agent route runs beside HAProxy
      ports:
        checks: {route: checks}         # this port only has HAProxy's own health checks
      publish: {sql: 5000, checks: 5001, stats: 7000}

parts:
  - id: setup
    title:
      ru: Кластер готов
      en: The cluster is ready
    text:
      ru: Поднять кластер из трёх узлов PostgreSQL и HAProxy с двумя портами, которые ведут на лидера.
      en: Bring up a cluster of three PostgreSQL nodes, and HAProxy with two ports that lead to the leader.
    checks:
      - use: cluster-ready

  - id: failover
    title:
      ru: Лидер остановлен
      en: The leader is stopped
    text:
      ru: >-
        Остановить лидера, пока клиенты пишут через оба порта и напрямую. Сравнить, сколько времени запись была недоступна на каждом
        пути.
      en: >-
        Stop the leader while clients write through both ports and directly. Compare how long writes were unavailable on each path.
    needs: [setup]
    checks:
      - use: fast-failover
        points: 3
        figures:
          - title:
              ru: Перерыв в записи через порт, который знает лидера из {{ dcs }}
              en: Writes unavailable through the port that learns the leader from {{ dcs }}
            step: judge
            ms: informed_ms
          - title:
              ru: Перерыв в записи через порт с одними проверками состояния
              en: Writes unavailable through the port that only has health checks
            step: judge
            ms: checked_ms
          - title: {ru: Перерыв в записи напрямую, en: Writes unavailable on direct connections}
            step: judge
            ms: paths.direct.gap_ms
          - title: {ru: Потеряно подтверждённых записей, en: Acknowledged writes lost}
            step: judge
            count: lost_count
            of: acked

  - id: quorum
    title:
      ru: Лидер убит в кворумном режиме
      en: The leader is killed in quorum mode
    text:
      ru: >-
        Включить `synchronous_mode: quorum` и `takeover_after`. Убить все процессы на узле лидера, пока клиенты пишут. Сравнить перерыв
        в записи со сроком аренды и найти все подтверждённые записи на новом лидере.
      en: >-
        Turn on `synchronous_mode: quorum` and `takeover_after`. Kill every process on the leader's node while clients write. Compare
        the outage with the duration of the lease, and find every acknowledged write on the new leader.
    needs: [setup]
    checks:
      - use: early-takeover
        id: quorum-takeover
        with: {mode: quorum}
        points: 3
        figures:
          - title:
              ru: Перерыв в записи через HAProxy, кворумный режим
              en: Writes unavailable through HAProxy, quorum mode
            step: judge
            ms: paths.proxy.gap_ms
          - title:
              ru: Перерыв в записи напрямую, кворумный режим
              en: Writes unavailable on direct connections, quorum mode
            step: judge
            ms: paths.direct.gap_ms
          - title: {ru: "Потеряно подтверждённых записей, кворумный режим", en: "Acknowledged writes lost, quorum mode"}
            step: judge
            count: lost_count
            of: acked

  - id: asynchronous
    title:
      ru: Лидер убит в асинхронном режиме
      en: The leader is killed in asynchronous mode
    text:
      ru: >-
        Повторить то же без синхронных реплик, с `takeover_asynchronous: true`. Здесь подтверждённые записи могут пропасть, поэтому
        потери нужно только подсчитать.
      en: >-
        Repeat this without synchronous standbys, with `takeover_asynchronous: true`. Acknowledged writes can be lost here, so only
        count the losses.
    needs: [setup]
    checks:
      - use: early-takeover
        id: asynchronous-takeover
        with: {mode: asynchronous, max_lost_writes: 100}
        points: 3
        figures:
          - title:
              ru: Перерыв в записи через HAProxy, асинхронный режим
              en: Writes unavailable through HAProxy, asynchronous mode
            step: judge
            ms: paths.proxy.gap_ms
          - title:
              ru: Перерыв в записи напрямую, асинхронный режим
              en: Writes unavailable on direct connections, asynchronous mode
            step: judge
            ms: paths.direct.gap_ms
          - title: {ru: "Потеряно подтверждённых записей, асинхронный режим", en: "Acknowledged writes lost, asynchronous mode"}
            step: judge
            count: lost_count
            of: acked

questions:
  - id: route-checks
    ask:
      ru: Почему через порт 5001 запись недоступна ещё несколько секунд после того, как новый лидер начал её принимать?
      en: Why are writes through port 5001 still unavailable for seconds after the new leader accepts them?
    answer: route-checks
  - id: route-store
    ask:
      ru: Откуда HAProxy узнаёт о новом лидере для порта 5000?
      en: How does HAProxy learn about the new leader for port 5000?
    answer: route-store
  - id: route-lost
    ask:
      ru: Что изменится для клиентов порта 5000, если labrun-agent route перестанет работать?
      en: What changes for the clients of port 5000 if labrun-agent route stops working?
    answer: route-lost
  - id: route-kill
    ask:
      ru: Будет ли перерыв таким же коротким, если узел лидера не остановить, а убить?
      en: Is the outage just as short if the leader's node is killed instead of stopped?
    answer: route-kill
  - id: takeover-promise
    ask:
      ru: Почему реплики могут не ждать конца аренды, и при этом два узла не принимают запись одновременно?
      en: Why do the standbys not have to wait for the lease, and yet two nodes do not accept writes at the same time?
    answer: takeover-promise
  - id: takeover-quorum
    ask:
      ru: Почему в кворумном режиме одна реплика не может заменить лидера без другой?
      en: Why can one standby not take over without the other in quorum mode?
    answer: takeover-quorum
  - id: takeover-asynchronous
    ask:
      ru: Почему в асинхронном режиме для досрочной замены лидера нужна отдельная настройка?
      en: Why does an early takeover need its own setting in asynchronous mode?
    answer: takeover-asynchronous
