# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: manual-failover
title:
  ru: Реплику повышают вручную
  en: The standby is promoted by hand
proves:
  ru: >-
    После отказа основного сервера реплика остаётся репликой. Записи возобновляются только после pg_ctl promote, на новой
    линии времени.
  en: After the primary has failed, the standby stays a standby. Writes resume only after pg_ctl promote, on a new timeline.
assumes:
  - holds: topology.agents == []
    ru: "PostgreSQL работает без агента (`agent: none`)"
    en: "PostgreSQL runs without an agent (`agent: none`)"
  - holds: topology.standby_count == 1
    ru: в кластере ровно два узла PostgreSQL
    en: the cluster has exactly two PostgreSQL nodes
params:
  max_lost_writes:
    about:
      ru: сколько подтверждённых записей может пропасть при асинхронной репликации; по умолчанию ни одной
      en: how many acknowledged writes asynchronous replication may lose; by default, none
    default: "{{ none }}"

steps:
  - id: before
    title:
      ru: Основной сервер и реплика работают
      en: The primary and a standby are running
    cluster: {}
    within: replication
    require:
      - cluster.leader is not none
      - cluster.replicas | length == 1
    capture:
      old: cluster.leader
      new: cluster.replicas | first
      old_timeline: cluster.timeline

  - id: writers
    title:
      ru: Клиент, который знает оба адреса, начинает писать
      en: A client that knows both addresses starts writing
    workload:
      start: {name: writers, table: labrun_workload, paths: [direct]}

  - id: acks-before
    title:
      ru: Записи подтверждаются
      en: Writes are acknowledged
    cluster: {}
    within: 15s
    require:
      - workload.writers.direct.acked >= 50

  - id: kill
    title:
      ru: Основной сервер убит
      en: The primary is killed
    fault: {do: kill, on: "{{ old }}"}
    require:
      - role == 'leader'

  - id: waits
    title:
      ru: Реплика остаётся репликой
      en: The standby stays a standby
    sql: {on: "{{ new }}", run: SELECT pg_is_in_recovery()}
    during: 7s
    expect:
      - holds: first == 't'
        ru: "{{ new }} остаётся репликой"
        en: "{{ new }} stays a standby"
    credit: 30
    capture:
      acks_then: workload.writers.direct.acked

  - id: promote
    title:
      ru: Реплика повышена
      en: The standby is promoted
    exec: {on: "{{ new }}", once: true, argv: [pg_ctl, promote]}
    within: 60s

  - id: promoted
    title:
      ru: Теперь основной сервер — она, на новой линии времени
      en: It is the primary now, on a new timeline
    cluster: {}
    within: replication
    expect:
      - holds: cluster.leader == new
        ru: лидер — {{ new }}
        en: the leader is {{ new }}
      - holds: cluster.timeline > old_timeline
        ru: номер линии времени больше {{ old_timeline }}
        en: the timeline is higher than {{ old_timeline }}

  - id: acks-after
    title:
      ru: Записи снова подтверждаются
      en: Writes are acknowledged again
    cluster: {}
    within: 15s
    expect:
      - workload.writers.direct.acked >= acks_then + 50

  - id: judge
    title:
      ru: Перерыв в записи измерен
      en: The outage is measured
    workload: {stop: writers}
    within: 10s
    # Replication is asynchronous, so the last acknowledged writes can be lost. `max_lost_writes` has to accept that.
    expect:
      - paths.direct.gap_closed
      - overlap == []
      - unexpected == []
      - duplicated == []
