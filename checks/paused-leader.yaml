# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: paused-leader
title:
  ru: Узел лидера приостановлен и возобновлён
  en: The leader's node is paused and resumed
proves:
  ru: >-
    Все процессы на узле лидера приостановлены дольше срока аренды: лидером стал другой узел, и ни одна подтверждённая
    запись не потеряна. После возобновления старый лидер вернулся репликой.
  en: >-
    Every process on the leader's node is suspended for longer than the lease. Another node becomes leader, and no
    acknowledged write is lost. When the old leader resumes, it rejoins as a standby.
params:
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
      ru: Кто есть кто до сбоя
      en: Roles before the fault
    cluster: {}
    within: proxy
    require:
      - cluster.leader is not none
      - cluster.members | selectattr('state', 'equalto', 'streaming') | list | length >= 1
      - cluster.disagreements == []
      - proxy.up == [cluster.leader]
    capture:
      old_leader: cluster.leader
      old_timeline: cluster.timeline
    hint:
      ru: без работающей реплики и верной маршрутизации сбой лидера ничего не докажет
      en: without a running standby and correct routing, a fault of the leader proves nothing

  - id: writers
    title:
      ru: Клиенты начинают писать, через HAProxy и напрямую
      en: Clients start writing, through HAProxy and directly
    workload:
      start:
        name: writers
        table: "{{ params.table }}"
        paths: [proxy, direct]

  - id: acks-before
    title:
      ru: До сбоя подтверждаются записи на обоих путях
      en: Writes are acknowledged on both paths before the fault
    cluster: {}
    within: 15s
    require:
      - workload.writers.proxy.acked >= params.acks
      - workload.writers.direct.acked >= params.acks
      - cluster.leader == old_leader

  - id: fault
    title:
      ru: Все процессы на узле лидера приостановлены
      en: Every process on the leader's node is suspended
    fault:
      do: pause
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

  - id: alone
    title:
      ru: Старый лидер больше не отвечает 200 на /primary
      en: The old leader no longer answers 200 on /primary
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
    haproxy: {}
    within: proxy
    expect:
      - up == [new_leader]
    capture:
      proxy_acks_then: workload.writers.proxy.acked
      direct_acks_then: workload.writers.direct.acked

  - id: acks-after
    title:
      ru: Записи снова подтверждаются на обоих путях
      en: Writes are acknowledged on both paths again
    wait:
      until:
        the writer through HAProxy has too few acknowledged writes on the new leader:
          ru: через HAProxy пока подтверждено слишком мало записей на новом лидере
          holds: workload.writers.proxy.acked >= proxy_acks_then + params.acks
          now: workload.writers.proxy.acked - proxy_acks_then
        the direct writer has too few acknowledged writes on the new leader:
          ru: напрямую пока подтверждено слишком мало записей на новом лидере
          holds: workload.writers.direct.acked >= direct_acks_then + params.acks
          now: workload.writers.direct.acked - direct_acks_then
    within: failover

  - id: judge
    title:
      ru: Ни одна подтверждённая запись не потеряна, запись всегда принимал только один узел
      en: No acknowledged write is lost, and only one node accepted writes at any time
    workload:
      stop: writers
    within: 30s
    require:
      - paths.proxy.acked_before_fault > 0
      - paths.direct.acked_before_fault > 0
    expect:
      - lost == []
      - unexpected == []
      - duplicated == []
      - overlap == []
      - new_leader in paths.proxy.acked_by
      - new_leader in paths.direct.acked_by
    credit: 40
    capture:
      outage_proxy_ms: paths.proxy.gap_ms
      outage_direct_ms: paths.direct.gap_ms
      acked: acked
      lost: lost
      overlap: overlap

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
