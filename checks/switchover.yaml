# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: switchover
title:
  ru: Переключение под нагрузкой
  en: A switchover under load
proves:
  ru: >-
    По запросу через REST API лидер передал роль другому узлу, пока клиенты писали и читали: лидером стал названный узел на
    новой линии времени, старый стал его репликой, ни одна подтверждённая запись не потеряна, лидер всегда возвращал актуальные данные, и два
    узла не принимали запись одновременно.
  en: >-
    A switchover is requested through the REST API while clients write and read. The requested node becomes leader on a new
    timeline and the old leader its standby, no acknowledged write is lost, no read on a leader is stale, and two nodes
    never accept writes at the same time.
text:
  ru: >-
    Пока клиенты непрерывно пишут, передать роль лидера другому узлу; измерить, сколько времени запись была недоступна, и
    проверить, что ни одна подтверждённая запись не потеряна.
  en: >-
    While clients keep writing, hand the leader's role to another node; measure how long writes were unavailable, and check
    that no acknowledged write was lost.
assumes:
  - holds: topology.candidates > 0
    ru: хотя бы одна реплика может стать лидером
    en: at least one standby may become leader
params:
  proxy:
    about:
      ru: идут ли клиенты и через HAProxy
      en: whether clients also use HAProxy
    default: "{{ topology.proxy }}"
  nofailover:
    about:
      ru: узлы, которым роль не передаётся
      en: the nodes that do not get the role
    default: "{{ topology.nofailover }}"
  table:
    about:
      ru: таблица непрерывной записи; создаётся заново
      en: the table for the workload; it is recreated
    default: labrun_workload
  acks:
    about:
      ru: сколько подтверждённых записей нужно на каждом пути до и после
      en: how many acknowledged writes are needed on each path before and after
    default: 20

steps:
  - id: before
    title:
      ru: Кто есть кто до переключения
      en: Roles before the switchover
    cluster: {}
    within: proxy
    require:
      - cluster.leader is not none
      - cluster.members | selectattr('state', 'equalto', 'streaming') | list | length >= 1
      - cluster.disagreements == []
      - {holds: "proxy.up == [cluster.leader]", when: params.proxy}
    capture:
      leader: cluster.leader
      timeline: cluster.timeline
      candidate: >-
        ((cluster.sync_standbys or cluster.replicas) | reject('in', params.nofailover | default([])) | list
        or cluster.sync_standbys or cluster.replicas) | first
    hint:
      ru: без работающей реплики{% if params.proxy %} и верной маршрутизации{% endif %} переключение ничего не докажет
      en: without a running standby{% if params.proxy %} and correct routing{% endif %}, a switchover proves nothing

  - id: writers
    title:
      ru: Клиенты начинают писать и читать, через HAProxy и напрямую
      en: Clients start writing and reading, through HAProxy and directly
    when: params.proxy
    workload:
      start: {name: writers, table: "{{ params.table }}", paths: [proxy, direct], readers: 1}

  - id: writers
    title:
      ru: Клиенты начинают писать и читать
      en: Clients start writing and reading
    when: not params.proxy
    workload:
      start: {name: writers, table: "{{ params.table }}", paths: [direct], readers: 1}

  - id: acks-before
    title:
      ru: Записи подтверждаются{% if params.proxy %} на обоих путях{% endif %}
      en: Writes are acknowledged{% if params.proxy %} on both paths{% endif %}
    cluster: {}
    within: 15s
    require:
      - {holds: workload.writers.proxy.acked >= params.acks, when: params.proxy}
      - workload.writers.direct.acked >= params.acks
      - cluster.leader == leader

  - id: switchover
    title:
      ru: Запрошено переключение
      en: A switchover is requested
    operate:
      do: switchover
      on: leader
      to: "{{ candidate }}"
      expect_status: 200
    require:
      - role == 'leader'
    capture:
      old_leader: node
      switched_at: at
      switched_ms: took_ms
    hint:
      ru: "агент отказал: {{ body }}"
      en: "the agent refused: {{ body }}"

  - id: new-leader
    title:
      ru: Роль лидера передана
      en: The switchover is complete
    wait:
      until:
        the other node does not hold the leader key yet:
          ru: другой узел ещё не занял ключ лидера
          holds: cluster.leader == candidate
        the new leader does not act as primary yet:
          ru: новый лидер ещё не действует как primary
          holds: cluster.members | selectattr('primary') | map(attribute='node') | list == [cluster.leader]
          now: none
        the timeline has not increased yet:
          ru: линия времени ещё не сменилась
          holds: cluster.timeline is not none and cluster.timeline > timeline
    within: failover
    credit: 30
    capture:
      new_timeline: cluster.timeline
      direct_acks_then: workload.writers.direct.acked

  - id: proxy
    title:
      ru: HAProxy считает живым только нового лидера
      en: HAProxy reports only the new leader as up
    when: params.proxy
    haproxy: {}
    within: proxy
    expect:
      - up == [candidate]
    capture:
      proxy_acks_then: workload.writers.proxy.acked
      direct_acks_then: workload.writers.direct.acked

  - id: acks-after
    title:
      ru: Записи снова подтверждаются{% if params.proxy %} на обоих путях{% endif %}
      en: Writes are acknowledged{% if params.proxy %} on both paths{% endif %} again
    wait:
      until:
        the writer through HAProxy has too few acknowledged writes:
          ru: через HAProxy пока подтверждено слишком мало записей
          holds: workload.writers.proxy.acked >= proxy_acks_then + params.acks
          now: workload.writers.proxy.acked - proxy_acks_then
          when: params.proxy
        the direct writer has too few acknowledged writes:
          ru: напрямую пока подтверждено слишком мало записей
          holds: workload.writers.direct.acked >= direct_acks_then + params.acks
          now: workload.writers.direct.acked - direct_acks_then
    within: failover

  - id: judge
    title:
      ru: Ничего не потеряно, чтения с лидера не устаревают
      en: Nothing is lost, no read on a leader is stale
    workload:
      stop: writers
    within: 30s
    require:
      - acked > 0
      - {holds: paths.proxy.acked_before_fault > 0, when: params.proxy}
      - paths.direct.acked_before_fault > 0
      - linearizable is not none
    expect:
      - lost == []
      - unexpected == []
      - duplicated == []
      - overlap == []
      - stale_reads == []
      - reads_that_went_back == []
      - phantom_reads == []
      - linearizable
      - {holds: paths.proxy.gap_closed, when: params.proxy}
      - paths.direct.gap_closed
      - holds: paths.proxy.gap_to >= switched_at
        ru: самая долгая пауза через HAProxy заканчивается после запроса на переключение
        en: the longest pause through HAProxy ends after the switchover is requested
        when: params.proxy
      - holds: paths.direct.gap_to >= switched_at
        ru: самая долгая пауза напрямую заканчивается после запроса на переключение
        en: the longest pause on direct connections ends after the switchover is requested
      - holds: candidate in paths.proxy.acked_by
        ru: "{{ candidate }} подтверждает записи через HAProxy"
        en: "{{ candidate }} acknowledges writes through HAProxy"
        now: paths.proxy.acked_by | list
        when: params.proxy
      - holds: candidate in paths.direct.acked_by
        ru: "{{ candidate }} подтверждает записи напрямую"
        en: "{{ candidate }} acknowledges direct writes"
        now: paths.direct.acked_by | list
    capture:
      outage_proxy_ms: paths.proxy.gap_ms if params.proxy else none
      outage_direct_ms: paths.direct.gap_ms
      acked: acked
      reads: reads
      linearizable: linearizable

  - id: back
    title:
      ru: Старый лидер стал репликой нового
      en: The old leader is a standby of the new one
    wait:
      until:
        the old leader does not stream from the new one yet:
          ru: старый лидер ещё не получает WAL от нового
          holds: (cluster.members | selectattr('node', 'equalto', old_leader) | first).state == 'streaming'
        the old leader is not on the new leader's timeline yet:
          ru: старый лидер ещё не на линии времени нового лидера
          holds: (cluster.members | selectattr('node', 'equalto', old_leader) | first).timeline == cluster.timeline
    within: rejoin

  - id: workload-leader
    title:
      ru: Строки нагрузки на лидере
      en: Rows of the workload on the leader
    sql:
      on: "{{ candidate }}"
      run: SELECT count(*) AS rows, max(id) AS last FROM {{ params.table }}
    capture:
      workload_rows: rows[0]

  - id: workload-node
    title:
      ru: "Столько же строк на {{ old_leader }}"
      en: "{{ old_leader }} has the same number of rows"
    sql:
      on: "{{ old_leader }}"
      run: SELECT count(*) AS rows, max(id) AS last FROM {{ params.table }}
    within: replication
    expect:
      - holds: rows[0] == workload_rows
        ru: на реплике столько же строк, сколько на лидере ({{ workload_rows[0] }}), и та же последняя строка
        en: the standby has the leader's {{ workload_rows[0] }} rows, with the same last row
        now: first
