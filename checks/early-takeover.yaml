# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: early-takeover
title:
  ru: Досрочная замена лидера
  en: An early takeover
proves:
  ru: >-
    Все процессы на узле лидера убиты, пока клиенты писали. Реплика заменила его досрочно: запись возобновилась быстрее, чем за половину
    срока аренды. Два узла ни разу не подтверждали записи одновременно.
  en: >-
    Every process on the leader's node is killed while clients write. A standby takes over early: writes resume in less than half the
    duration of the lease. Two nodes never acknowledge writes at the same time.
assumes:
  - holds: "'patroni' not in topology.agents"
    ru: на узлах работает labrun-agent, а не Patroni
    en: the nodes run labrun-agent, and not Patroni
  - holds: topology.standby_count == 2
    ru: в кластере ровно три узла PostgreSQL
    en: the cluster has exactly three PostgreSQL nodes
  - holds: topology.candidates > 0
    ru: хотя бы одна реплика может стать лидером
    en: at least one standby may become leader
  - holds: not topology.paused
    ru: кластер не на паузе
    en: the cluster is not paused
params:
  proxy:
    about:
      ru: идут ли клиенты и через HAProxy
      en: whether clients also use HAProxy
    default: "{{ topology.proxy }}"
  mode:
    about:
      ru: режим репликации на время проверки, `quorum` или `asynchronous`
      en: the replication mode during the check, `quorum` or `asynchronous`
    default: quorum
  takeover_after:
    about:
      ru: сколько секунд реплики ждут лидера, который не отвечает
      en: how many seconds the standbys wait for a leader that does not respond
    default: 1.5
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
  max_lost_writes:
    about:
      ru: сколько подтверждённых записей может пропасть при асинхронной репликации; по умолчанию ни одной
      en: how many acknowledged writes asynchronous replication may lose; by default, none
    default: "{{ none }}"

steps:
  - id: config
    title:
      ru: Настройки кластера до проверки
      en: The cluster's settings before the check
    http: {on: leader, path: /config}
    within: failover
    require:
      - status == 200
      - holds: params.mode in ['quorum', 'asynchronous']
        ru: параметр mode равен quorum или asynchronous
        en: the parameter mode is quorum or asynchronous
    capture:
      is_quorum: params.mode == 'quorum'
      ttl_ms: 1000 * (json.ttl | default(30) | int)
      old_mode: json.synchronous_mode | default(none)
      old_after: json.takeover_after | default(none)
      old_asynchronous: json.takeover_asynchronous | default(none)

  - id: configure
    title:
      ru: Выбран режим репликации и включена досрочная замена
      en: The replication mode is set, and early takeovers are turned on
    operate:
      do: configure
      on: leader
      set:
        synchronous_mode: "{{ 'quorum' if is_quorum else false }}"
        takeover_after: "{{ params.takeover_after }}"
        takeover_asynchronous: "{{ not is_quorum }}"

  - id: before
    title:
      ru: Две реплики работают в этом режиме
      en: Two standbys run in this mode
    cluster: {}
    within: rejoin
    require:
      - cluster.leader is not none
      - holds: cluster.members | selectattr('state', 'equalto', 'streaming') | list | length == 2
        ru: ровно две реплики получают WAL
        en: exactly two standbys are streaming
      - holds: cluster.members | selectattr('sync_state', 'equalto', 'quorum' if is_quorum else 'async') | list | length == 2
        ru: лидер видит две {{ 'реплики в кворуме' if is_quorum else 'асинхронные реплики' }}
        en: the leader reports two standbys {{ 'in the quorum' if is_quorum else 'as asynchronous' }}
      - holds: cluster.sync_standbys | length == (2 if is_quorum else 0)
        ru: в ключе sync {{ 'две реплики' if is_quorum else 'нет реплик' }}
        en: the sync key lists {{ 'two standbys' if is_quorum else 'no standby' }}
      - {holds: "proxy.up == [cluster.leader]", when: params.proxy}
    capture:
      old_leader: cluster.leader
      old_timeline: cluster.timeline
    hint:
      ru: для этой проверки нужны лидер и две работающие реплики
      en: this check needs a leader and two running standbys

  - id: writers
    title:
      ru: Клиенты пишут через HAProxy, напрямую и на каждый узел
      en: Clients write through HAProxy, directly, and to each node
    when: params.proxy
    workload:
      start: {name: clients, table: "{{ params.table }}", paths: [proxy, direct, each]}

  - id: writers
    title:
      ru: Клиенты пишут напрямую и на каждый узел
      en: Clients write directly and to each node
    when: not params.proxy
    workload:
      start: {name: clients, table: "{{ params.table }}", paths: [direct, each]}

  - id: acks-before
    title:
      ru: Записи подтверждаются
      en: Writes are acknowledged
    cluster: {}
    within: 15s
    require:
      - {holds: workload.clients.proxy.acked >= params.acks, when: params.proxy}
      - holds: workload.clients.direct.acked >= params.acks
        ru: подтверждённых записей напрямую не меньше {{ params.acks }}
        en: at least {{ params.acks }} direct writes are acknowledged
      - cluster.leader == old_leader

  - id: group
    title:
      ru: Обе реплики готовы заменить лидера
      en: Both standbys are ready to take over
    http: {on: "{{ old_leader }}", path: /patroni}
    within: 20s
    expect:
      - holds: json.takeover_group | default([]) | length == 2
        ru: две реплики готовы досрочно заменить лидера
        en: the takeover group has two standbys
    hint:
      ru: для досрочной замены нужны labrun-agent и takeover_after, а в асинхронном режиме ещё и takeover_asynchronous
      en: an early takeover needs labrun-agent and takeover_after, and in asynchronous mode also takeover_asynchronous

  - id: kill
    title:
      ru: Лидер убит
      en: The leader is killed
    fault: {do: kill, on: "{{ old_leader }}"}
    require:
      - role == 'leader'

  - id: new-leader
    title:
      ru: Лидером стал другой узел
      en: Another node became leader
    cluster: {}
    within: failover
    expect:
      - cluster.leader is not none and cluster.leader != old_leader
      - cluster.members | selectattr('primary') | map(attribute='node') | list == [cluster.leader]
    capture:
      new_leader: cluster.leader
      proxy_then: workload.clients.proxy.acked if params.proxy else none
      direct_then: workload.clients.direct.acked

  - id: acks-after
    title:
      ru: Записи снова подтверждаются
      en: Writes are acknowledged again
    cluster: {}
    within: failover
    expect:
      - holds: workload.clients.proxy.acked >= proxy_then + params.acks
        ru: новых подтверждённых записей через HAProxy не меньше {{ params.acks }}
        en: at least {{ params.acks }} more writes through HAProxy are acknowledged
        now: workload.clients.proxy.acked - proxy_then
        when: params.proxy
      - holds: workload.clients.direct.acked >= direct_then + params.acks
        ru: новых подтверждённых записей напрямую не меньше {{ params.acks }}
        en: at least {{ params.acks }} more direct writes are acknowledged
        now: workload.clients.direct.acked - direct_then

  - id: history
    title:
      ru: В истории кластера записана досрочная замена
      en: The cluster's history shows an early takeover
    http: {on: "{{ new_leader }}", path: /history}
    within: replication
    # An entry has the timeline that ended, its last position, and the reason.
    expect:
      - holds: json | selectattr(0, 'equalto', old_timeline) | map(attribute=2) | list == ['early takeover']
        ru: в истории линия времени {{ old_timeline }} заканчивается досрочной заменой лидера
        en: the history shows an early takeover at the end of timeline {{ old_timeline }}
    hint:
      ru: реплики не заменили лидера досрочно, а ждали конца его аренды
      en: the standbys did not take over early, but waited for the lease to expire

  # The clients are still writing to the old leader, which must not come back as a primary.
  - id: heal
    title:
      ru: Старый лидер запущен снова
      en: The old leader is started again
    fault: {do: heal, on: "{{ old_leader }}"}

  - id: back
    title:
      ru: Он вернулся репликой
      en: It rejoins as a standby
    cluster: {}
    within: rejoin
    expect:
      - (cluster.members | selectattr('node', 'equalto', old_leader) | first).state == 'streaming'

  - id: judge
    title:
      ru: Перерыв намного короче аренды, и запись всегда принимал только один узел
      en: The outage is much shorter than the lease, and only one node accepted writes at any time
    workload:
      stop: clients
    within: 30s
    require:
      - {holds: paths.proxy.gap_closed, when: params.proxy}
      - paths.direct.gap_closed
      - holds: lost_count is not none
        ru: сохранённые записи удаётся прочитать
        en: the stored writes can be read
        now: none
    expect:
      - overlap == []
      - holds: not is_quorum or lost == []
        ru: в режиме кворума нет потерянных подтверждённых записей
        en: no acknowledged write is lost in quorum mode
        now: lost_count
      - unexpected == []
      - duplicated == []
      # The lease is renewed several times per ttl, so more than half of it is left at the time of a fault.
      - holds: paths.direct.gap_ms * 2 < ttl_ms
        ru: перерыв в записи напрямую короче половины аренды ({{ ttl_ms // 2 }} мс)
        en: the outage of direct writes is shorter than half the lease ({{ ttl_ms // 2 }} ms)
        now: paths.direct.gap_ms
      - holds: paths.proxy.gap_ms * 2 < ttl_ms
        ru: перерыв в записи через HAProxy короче половины аренды ({{ ttl_ms // 2 }} мс)
        en: the outage through HAProxy is shorter than half the lease ({{ ttl_ms // 2 }} ms)
        now: paths.proxy.gap_ms
        when: params.proxy
    capture:
      lost_writes: lost_count
    proves:
      ru: >-
        {% if is_quorum %}Ни одна подтверждённая запись не потеряна.{% else %}Потеряно подтверждённых записей: {{ lost_writes }};
        асинхронный режим допускает потери.{% endif %}
      en: >-
        {% if is_quorum %}No acknowledged write is lost.{% else %}Acknowledged writes lost: {{ lost_writes }}; asynchronous mode allows
        losses.{% endif %}

finally:
  - id: healed
    title:
      ru: Все сбои отменены
      en: All faults are undone
    fault: {do: heal, on: all}

  - id: restored
    title:
      ru: Прежние настройки восстановлены
      en: The former settings are restored
    when: old_mode is defined
    operate:
      do: configure
      on: leader
      set:
        synchronous_mode: "{{ old_mode }}"
        takeover_after: "{{ old_after }}"
        takeover_asynchronous: "{{ old_asynchronous }}"

  # Without it, the next check could neither fail over nor switch over.
  - id: synchronous
    title:
      ru: У лидера снова есть синхронная реплика
      en: The leader has a synchronous standby again
    when: old_mode is defined and old_mode is true
    cluster: {}
    within: replication
    expect:
      - cluster.sync_standbys != []
      - holds: >-
          cluster.members | selectattr('sync_state', 'equalto', 'sync') | list | length == cluster.sync_standbys
          | length
        ru: в PostgreSQL столько же синхронных реплик, сколько в ключе sync ({{ cluster.sync_standbys | length }})
        en: PostgreSQL has as many synchronous standbys as the sync key ({{ cluster.sync_standbys | length }})
