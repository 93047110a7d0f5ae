# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
# leader-without-dcs, leader-killed, paused-leader and frozen-agent extend this check.
name: isolation
title:
  ru: Лидер отрезан от всех
  en: The leader is cut off from all nodes
proves:
  ru: >-
    Лидер отрезан от всех узлов, пока клиенты пишут; лидером стал другой, отрезанный перестал подтверждать записи раньше,
    чем начал новый,{% if params.synchronous %} ни одна подтверждённая запись не потеряна,{% endif %} а после
    восстановления связи он вернулся репликой.
  en: >-
    The leader is cut off from all other nodes while clients write. It stops acknowledging writes before the new leader
    acknowledges any,{% if params.synchronous %} no acknowledged write is lost,{% endif %} and when the network is
    restored the old leader rejoins as a standby.
assumes:
  - holds: topology.candidates > 0
    ru: хотя бы одна реплика может стать лидером
    en: at least one standby may become leader
  - holds: not topology.paused
    ru: кластер не на паузе
    en: the cluster is not paused
  - holds: not topology.strict or topology.possible_sync_standbys > 1
    ru: в строгом режиме после сбоя остаётся синхронная реплика
    en: a synchronous standby is left after the fault in strict mode
params:
  proxy:
    about:
      ru: идут ли клиенты и через HAProxy
      en: whether clients also use HAProxy
    default: "{{ topology.proxy }}"
  synchronous:
    about:
      ru: должны ли сохраниться все подтверждённые записи; иначе действует `max_lost_writes`
      en: whether every acknowledged write must be kept; otherwise `max_lost_writes` applies
    default: "{{ topology.mode != 'asynchronous' }}"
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
  - id: before
    title:
      ru: Кто есть кто до сбоя
      en: Roles before the fault
    cluster: {}
    within: proxy
    require:
      - cluster.leader is not none
      - cluster.members | selectattr('state', 'equalto', 'streaming') | list | length >= 1
      - cluster.disagreements == []
      - {holds: "proxy.up == [cluster.leader]", when: params.proxy}
    capture:
      old_leader: cluster.leader
      old_timeline: cluster.timeline
    hint:
      ru: без работающей реплики{% if params.proxy %} и верной маршрутизации{% endif %} сбой лидера ничего не докажет
      en: without a running standby{% if params.proxy %} and correct routing{% endif %}, a fault of the leader proves nothing

  - id: writers
    title:
      ru: Клиенты начинают писать, через HAProxy и напрямую
      en: Clients start writing, through HAProxy and directly
    when: params.proxy
    workload:
      start: {name: writers, table: "{{ params.table }}", paths: [proxy, direct]}

  - id: writers
    title:
      ru: Клиенты начинают писать
      en: Clients start writing
    when: not params.proxy
    workload:
      start: {name: writers, table: "{{ params.table }}", paths: [direct]}

  - id: acks-before
    title:
      ru: До сбоя подтверждаются записи{% if params.proxy %} на обоих путях{% endif %}
      en: Writes are acknowledged{% if params.proxy %} on both paths{% endif %} before the fault
    cluster: {}
    within: 15s
    require:
      - {holds: workload.writers.proxy.acked >= params.acks, when: params.proxy}
      - workload.writers.direct.acked >= params.acks
      - cluster.leader == old_leader

  - id: fault
    title:
      ru: Лидер отрезан от всех узлов
      en: The leader is cut off from all nodes
    fault:
      do: isolate
      on: leader
    require:
      - role == 'leader'

  - id: new-leader
    title:
      ru: Лидером стал другой узел
      en: Another node became leader
    wait:
      until:
        no other node holds the leader key yet:
          ru: другой узел ещё не занял ключ лидера
          holds: cluster.leader is not none and cluster.leader != old_leader
        the new leader does not act as primary yet:
          ru: новый лидер ещё не действует как primary
          holds: cluster.leader in cluster.members | selectattr('primary') | map(attribute='node') | list
          now: none
        the timeline has not increased yet:
          ru: линия времени ещё не сменилась
          holds: cluster.timeline is not none and cluster.timeline > old_timeline
    within: failover
    credit: 40
    capture:
      new_leader: cluster.leader
      new_timeline: cluster.timeline
      direct_acks_then: workload.writers.direct.acked

  - id: alone
    title:
      ru: Старый лидер больше не действует как primary
      en: The old leader no longer acts as primary
    cluster: {}
    during: 5s
    never:
      - old_leader in cluster.members | selectattr('primary') | map(attribute='node') | list
    hint:
      ru: два узла действуют как primary одновременно
      en: two nodes act as primary at the same time

  - id: proxy
    title:
      ru: HAProxy считает живым только нового лидера
      en: HAProxy reports only the new leader as up
    when: params.proxy
    haproxy: {}
    within: proxy
    expect:
      - up == [new_leader]
    capture:
      proxy_acks_then: workload.writers.proxy.acked
      direct_acks_then: workload.writers.direct.acked

  - id: acks-after
    title:
      ru: Записи снова подтверждаются{% if params.proxy %} на обоих путях{% endif %}
      en: Writes are acknowledged{% if params.proxy %} on both paths{% endif %} again
    wait:
      until:
        the writer through HAProxy has too few acknowledged writes on the new leader:
          ru: через HAProxy пока подтверждено слишком мало записей на новом лидере
          holds: workload.writers.proxy.acked >= proxy_acks_then + params.acks
          now: workload.writers.proxy.acked - proxy_acks_then
          when: params.proxy
        the direct writer has too few acknowledged writes on the new leader:
          ru: напрямую пока подтверждено слишком мало записей на новом лидере
          holds: workload.writers.direct.acked >= direct_acks_then + params.acks
          now: workload.writers.direct.acked - direct_acks_then
    within: failover

  - id: judge
    title:
      ru: >-
        {{ 'Ни одна подтверждённая запись не потеряна' if params.synchronous else 'Потерянные записи подсчитаны' }},
        запись всегда принимал только один узел
      en: >-
        {{ 'No acknowledged write is lost' if params.synchronous else 'Lost writes are counted' }},
        and only one node accepted writes at any time
    workload:
      stop: writers
    within: 30s
    require:
      - {holds: paths.proxy.acked_before_fault > 0, when: params.proxy}
      - paths.direct.acked_before_fault > 0
      - holds: lost_count is not none
        ru: сохранённые строки удалось прочитать
        en: the stored rows could be read
        now: none
        when: not params.synchronous
    expect:
      - {holds: "lost == []", when: params.synchronous}
      - unexpected == []
      - duplicated == []
      - overlap == []
      - {holds: new_leader in paths.proxy.acked_by, when: params.proxy}
      - new_leader in paths.direct.acked_by
    credit: 40
    capture:
      outage_proxy_ms: paths.proxy.gap_ms if params.proxy else none
      outage_direct_ms: paths.direct.gap_ms
      acked: acked
      lost: lost
      lost_count: lost_count
      overlap: overlap
    proves:
      ru: "{% if not params.synchronous %}Потеряно подтверждённых записей: {{ lost_count }} из {{ acked }}; асинхронная репликация не обещает их сохранить.{% endif %}"
      en: "{% if not params.synchronous %}Acknowledged writes lost: {{ lost_count }} of {{ acked }}; asynchronous replication does not promise to keep them.{% endif %}"

  - id: heal
    title:
      ru: Сбой отменён
      en: The fault is undone
    fault:
      do: heal
      on: "{{ old_leader }}"

  - id: back
    title:
      ru: Старый лидер вернулся репликой нового
      en: The old leader rejoined as a standby of the new one
    wait:
      until:
        the old leader does not stream from the new one yet:
          ru: старый лидер ещё не получает WAL от нового
          holds: >-
            (cluster.members | selectattr('node', 'equalto', old_leader) | first).state == 'streaming'
        the old leader is not on the new leader's timeline yet:
          ru: старый лидер ещё не на линии времени нового лидера
          holds: >-
            (cluster.members | selectattr('node', 'equalto', old_leader) | first).timeline == cluster.timeline
        the leader has changed once more:
          ru: лидер сменился ещё раз
          holds: cluster.leader == new_leader
    within: rejoin
    hint:
      ru: узел не вернулся; причина есть в журнале его агента
      en: the node did not rejoin; its agent's log shows the reason

finally:
  - id: healed
    title:
      ru: Все сбои отменены
      en: All faults are undone
    fault:
      do: heal
      on: all
