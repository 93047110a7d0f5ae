# yaml-language-server: $schema=../../schema/lab.schema.json
#
# TLS: the connections of a running cluster are encrypted one after another, and then a certificate expires.
lab: labrun/v1
name: tls

title:
  ru: "Лабораторная работа: TLS без простоя"
  en: "Lab: TLS without an outage"
topic: TLS for PostgreSQL, the REST API and etcd
goal:
  ru: >-
    Включить TLS для клиентов, репликации, REST API и etcd, пока клиенты пишут. Выяснить, кто замечает просроченный
    сертификат, и заменить его.
  en: >-
    Enable TLS for clients, replication, the REST API and etcd while clients are writing. Find out who notices an expired
    certificate, and replace it.

about:
  audience: {ru: администраторы, en: administrators}
  takes: 30s
  after: [ha-postgres-etcd]
  learn:
    - {ru: включать TLS в работающем кластере, en: enable TLS in a running cluster}
    - {ru: находить и заменять просроченный сертификат, en: detect and replace an expired certificate}

topology:
  certificates:
    server: {days: 365}
    expired: {days: -1}
    renewed: {days: 90}
  defaults:
    postgres:
      patroni:
        scope: shop
        bootstrap:
          dcs:
            ttl: 30                     # the lease must last longer than a restart of etcd
            loop_wait: 2
            retry_timeout: 10
            synchronous_mode: true
            postgresql:
              use_pg_rewind: true
              parameters:
                wal_retrieve_retry_interval: 200ms   # commits wait while the standby connects again; by default up to 5 s
          pg_hba:
            - host replication replicator 0.0.0.0/0 md5
            - host all all 0.0.0.0/0 md5
        postgresql:
          authentication:
            superuser: {username: postgres, password: postgres}
            replication: {username: replicator, password: rep-pass}
  nodes:
    etcd: {kind: etcd}
    pg-a: {kind: postgres, needs: [etcd]}
    pg-b: {kind: postgres, needs: [etcd, pg-a]}
    haproxy:
      kind: haproxy
      needs: [pg-a, pg-b]
      publish: {sql: 5000, stats: 7000}
      settings:
        inter: 500ms
        fall: 3
        rise: 1
        shutdown_sessions: false        # sessions continue when the health check without TLS fails
        servers:                        # one health check of the leader passes before the change, the other one after it
          - {node: pg-a}
          - {node: pg-b}
          - {node: pg-a, name: pg-a-tls, check_tls: true}
          - {node: pg-b, name: pg-b-tls, check_tls: true}

parts:
  - id: postgres
    title:
      ru: Клиенты и репликация
      en: Clients and replication
    text:
      ru: Разрешить TLS в PostgreSQL, перевести на него репликацию, а затем потребовать его от всех.
      en: Offer TLS in PostgreSQL, move replication to it, and then require it from all clients.
    checks:
      - use: tls-postgres
        points: 3
  - id: rest
    title:
      ru: REST API агентов
      en: The REST API
    needs: [postgres]
    text:
      ru: Перевести агентов на HTTPS так, чтобы HAProxy не потерял лидера.
      en: Change the agents to HTTPS so that HAProxy does not lose the leader.
    checks:
      - use: tls-rest
        points: 2
  - id: store
    title:
      ru: Хранилище
      en: The store
    needs: [rest]
    text:
      ru: Перезапустить etcd с TLS, пока действует аренда лидера.
      en: Restart etcd with TLS while the lease of the leader is valid.
    checks:
      - use: tls-store
        points: 2
  - id: expiry
    title:
      ru: Просроченный сертификат
      en: An expired certificate
    needs: [store]
    text:
      ru: Дать лидеру просроченный сертификат, посмотреть на последствия и заменить его.
      en: Give the leader an expired certificate, observe the effects, and replace it.
    checks:
      - use: certificate-expired
        points: 3

questions:
  - id: tls-sessions
    ask:
      ru: В pg_hba.conf остались только правила hostssl. Все ли сеансы теперь зашифрованы?
      en: pg_hba.conf has only hostssl rules now. Are all sessions encrypted?
    answer: tls-sessions
  - id: tls-modes
    ask:
      ru: Чем sslmode=require отличается от verify-full?
      en: How does sslmode=require differ from verify-full?
    answer: tls-modes
  - id: tls-lease
    ask:
      ru: Почему перезапуск etcd не прервал запись?
      en: Why did the restart of etcd not interrupt writes?
    answer: tls-lease
  - id: tls-expiry
    ask:
      ru: Как вовремя узнать, что срок сертификата истекает?
      en: How do you learn in time that a certificate expires?
    answer: tls-expiry
