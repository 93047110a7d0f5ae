# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: drill-fault
title:
  ru: Сбой лидера под нагрузкой
  en: A fault of the leader under load
proves:
  ru: >-
    Клиенты писали через каждую точку входа, напрямую и на каждый узел, не чаще 20 раз в секунду на каждом пути. После сбоя
    запись возобновилась и кластер полностью восстановился. Два узла не подтверждали записи одновременно.
  en: >-
    Clients wrote through every entry point, directly and to every node, at most 20 times a second on each path. After the
    fault, writes resumed and the cluster recovered completely. Two nodes never acknowledged writes at the same time.
params:
  fault:
    about:
      ru: "`switchover`, `restart`, `stop`, `kill`, `crash`, `hang` или `isolate`"
      en: "`switchover`, `restart`, `stop`, `kill`, `crash`, `hang` or `isolate`"
  to:
    about:
      ru: желаемый новый лидер при переключении
      en: the preferred new leader of a switchover
    default: ""
  table:
    about:
      ru: таблица непрерывной записи; создаётся заново
      en: the table for the workload; it is recreated
    default: labrun_drill
  delayed:
    about:
      ru: реплики, которые отстают намеренно; им достаточно работать
      en: the standbys that are delayed on purpose; they only have to run
    default: []
  never_promoted:
    about:
      ru: узлы, которым теги запрещают становиться лидером
      en: the nodes whose tags forbid promoting them
    default: []
  after:
    about:
      ru: любое значение предыдущей проверки; если она не пройдена, эта пропускается
      en: any value of the previous check; if that one did not pass, this one is skipped
    default: ""

steps:
  - id: before
    title:
      ru: Кластер исправен
      en: The cluster is healthy
    cluster: {}
    within: 30s
    # The only definition of a healthy cluster. src/drill/health.rs applies it before the plan and after the drill.
    require: &healthy
      - holds: cluster.leader is not none
        ru: в кластере есть лидер
        en: the cluster has a leader
        now: none
      - holds: cluster.members | rejectattr('state', 'in', ['running', 'streaming', 'in archive recovery']) | list == []
        ru: PostgreSQL работает на всех узлах
        en: PostgreSQL is running on every member
        now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
      - holds: >-
          cluster.members | map(attribute='node') | reject('in', params.delayed) | reject('in', cluster.replicas)
          | reject('in', [cluster.leader]) | list == []
        ru: все реплики без задержки получают WAL
        en: every standby without a delay is streaming
        now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
      - holds: >-
          cluster.timeline is not none and cluster.members | rejectattr('node', 'in', params.delayed)
          | rejectattr('timeline', 'equalto', cluster.timeline) | list == []
        ru: все реплики без задержки на линии времени лидера
        en: every standby without a delay is on the leader's timeline
        now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='timeline')) | map('join', ' ') | list
      - holds: not cluster.synchronous or cluster.sync_standbys | reject('in', params.never_promoted) | list != []
        ru: в синхронном режиме есть синхронная реплика, которая может стать лидером
        en: a synchronous standby can be promoted if the mode is synchronous
        now: cluster.sync_standbys
      - holds: cluster.disagreements == []
        ru: сведения о ролях узлов не противоречат друг другу
        en: all sources agree about the roles of the nodes
        now: cluster.disagreements
    capture:
      old_leader: cluster.leader
      members: cluster.members | map(attribute='node') | list
      synchronous: cluster.synchronous
      sync_count: cluster.sync_standbys | reject('in', params.delayed) | list | length
      # In synchronous mode, Patroni switches over only to a synchronous standby.
      candidates: (cluster.sync_standbys if cluster.synchronous else cluster.replicas) | reject('in', params.never_promoted) | list
      on_node: params.fault not in ['switchover', 'restart']
      needs_failover: params.fault in ['stop', 'kill', 'isolate']
      resumed: "true"
      leader_must_change: "false"

  - id: timings
    when: on_node
    title:
      ru: Сколько может длиться смена лидера
      en: How long a failover can take
    http:
      on: "{{ old_leader }}"
      path: /config
    require:
      - status == 200
    capture:
      # The longest failover, and 15 s for the entry points. The timer on the node undoes the fault later than that.
      patience_ms: >-
        1000 * (15 + (json.ttl | default(30) | int) + (json.loop_wait | default(10) | int)
        + 2 * (json.retry_timeout | default(10) | int))

  - id: durability
    title:
      ru: Ждёт ли фиксация реплику
      en: Whether a commit waits for a standby
    sql:
      on: "{{ old_leader }}"
      run: SHOW synchronous_commit
    require:
      - holds: first is not none
        ru: лидер сообщает значение synchronous_commit
        en: the leader reports its synchronous_commit
        now: none
    capture:
      synchronous_commit: first
      lossless: synchronous and first not in ['off', 'local']

  - id: clients-before
    title:
      ru: Кто подключён к узлам
      en: Who is connected to the nodes
    clients: {}
    capture:
      sessions_before: sessions

  - id: writers
    title:
      ru: Клиенты начинают писать
      en: Clients start writing
    workload:
      start:
        name: drill
        table: "{{ params.table }}"
        paths: [entries, direct, each]
        every: 50ms
        connect: 2s
        # A write that was given up while it waits for a standby keeps one of the server's connections.
        give_up: 5s
    require:
      - holds: routes != []
        ru: у клиентов есть путь к кластеру
        en: the clients have a path to the cluster
        now: none
    capture:
      routes: paths | reject('in', members) | list

  - id: acks-before
    title:
      ru: Лидер подтверждает записи через каждую точку входа и напрямую
      en: The leader acknowledges writes through every entry point and directly
    cluster: {}
    within: 30s
    require:
      - cluster.leader == old_leader
      - holds: >-
          workload.drill | items | selectattr('0', 'in', routes) | map('last') | selectattr('acked', 'ge', 20)
          | selectattr('last_by', 'equalto', old_leader) | list | length == routes | length
        ru: на каждом пути ({{ routes }}) подтверждено не меньше 20 записей, последняя — узлом {{ old_leader }}
        en: each path ({{ routes }}) has at least 20 acknowledged writes, the last one by {{ old_leader }}
        now: workload.drill | items | selectattr('0', 'in', routes) | map(attribute='1.acked') | min

  - id: switchover
    when: params.fault == 'switchover'
    title:
      ru: Запрошено переключение
      en: A switchover is requested
    operate:
      do: switchover
      on: "{{ old_leader }}"
      to: "{{ params.to if params.to in candidates else candidates | first }}"
    within: 5m
    # After 503 the leader may be stopping or stopped, so the clients go on. The step `switched` judges the result.
    expect:
      - holds: status in [200, 503]
        ru: "{{ old_leader }} принимает запрос на переключение"
        en: "{{ old_leader }} accepts the request for a switchover"
        now: none
    hint:
      ru: "{% if status %}ответ агента (код {{ status }}): {{ body }}{% else %}агент не ответил{% endif %}"
      en: "{% if status %}the agent answered with status {{ status }}: {{ body }}{% else %}the agent did not answer{% endif %}"
    capture:
      candidate: to
      agent_answer: body
      # Patroni answers this after two cycles, and at least 20 s, while the switchover goes on.
      leader_must_change: status == 200 or 'status unknown' in body

  - id: restart
    when: params.fault == 'restart'
    title:
      ru: "PostgreSQL на {{ old_leader }} перезапущен"
      en: "PostgreSQL on {{ old_leader }} is restarted"
    operate:
      do: restart
      on: "{{ old_leader }}"
      expect_status: 200
    within: 5m

  - id: stop
    when: params.fault == 'stop'
    title:
      ru: "Служба на {{ old_leader }} остановлена"
      en: "The service on {{ old_leader }} is stopped"
    fault:
      do: stop
      on: "{{ old_leader }}"
    require:
      - role == 'leader'

  - id: kill
    when: params.fault == 'kill'
    title:
      ru: "Процессы на {{ old_leader }} убиты"
      en: "The processes on {{ old_leader }} are killed"
    fault:
      do: kill
      on: "{{ old_leader }}"
    require:
      - role == 'leader'

  - id: crash
    when: params.fault == 'crash'
    title:
      ru: "Postmaster на {{ old_leader }} убит"
      en: "The postmaster on {{ old_leader }} is killed"
    fault:
      do: crash
      on: "{{ old_leader }}"
    require:
      - role == 'leader'

  - id: hang
    when: params.fault == 'hang'
    title:
      ru: "PostgreSQL на {{ old_leader }} приостановлен"
      en: "PostgreSQL on {{ old_leader }} is suspended"
    fault:
      do: hang
      on: "{{ old_leader }}"
    require:
      - role == 'leader'

  - id: isolate
    when: params.fault == 'isolate'
    title:
      ru: "{{ old_leader }} отрезан от сети"
      en: "{{ old_leader }} is cut off"
    fault:
      do: isolate
      on: "{{ old_leader }}"
    require:
      - role == 'leader'

  - id: reaction
    when: on_node
    title:
      ru: У кластера есть время справиться самому
      en: The cluster has time to cope by itself
    wait:
      until:
        no other node is leader yet:
          ru: другой узел ещё не стал лидером
          holds: >-
            workload.drill.direct.since_fault_ms > patience_ms
            or not needs_failover or cluster.leader not in [none, old_leader]
          now: cluster.leader
        writes have not resumed on every path yet:
          ru: запись возобновилась ещё не на всех путях
          holds: >-
            workload.drill.direct.since_fault_ms > patience_ms
            or workload.drill | items | selectattr('0', 'in', routes) | map('last') | selectattr('silent_ms', 'lt', 1500)
            | selectattr('last_by', 'equalto', cluster.leader) | list | length == routes | length
          now: none
    within: rejoin
    # Writes that were acknowledged just before the fault took effect must not count.
    stable_for: 3s
    expect:
      - holds: resumed or workload.drill.direct.since_fault_ms > patience_ms
        ru: запись возобновляется на всех путях, или проходит {{ patience_ms // 1000 }} с
        en: writes resume on every path, or {{ patience_ms // 1000 }} s pass
        now: none
    capture:
      failed_over: cluster.leader not in [none, old_leader]
      resumed: >-
        workload.drill | items | selectattr('0', 'in', routes) | map('last') | selectattr('silent_ms', 'lt', 1500)
        | selectattr('last_by', 'equalto', cluster.leader) | list | length == routes | length
    proves:
      ru: >-
        {% if not resumed %}За {{ patience_ms // 1000 }} с запись возобновилась не на всех путях, поэтому простой длился, пока
        labrun не отменил сбой.{% elif failed_over %}Лидером стал другой узел.{% else %}Лидер не сменился.{% endif %}
      en: >-
        {% if not resumed %}Writes did not resume on every path within {{ patience_ms // 1000 }} s, so the outage lasted until
        labrun undid the fault.{% elif failed_over %}Another node became leader.{% else %}The leader did not change.{% endif %}

  - id: heal
    when: params.fault not in ['switchover', 'restart']
    title:
      ru: Сбой отменён
      en: The fault is undone
    fault:
      do: heal
      on: "{{ old_leader }}"

  # The clients still write, because an old leader that comes back can be a second writer.
  - id: recovery
    title:
      ru: Кластер полностью восстановился
      en: The cluster has recovered completely
    wait:
      until:
        there is no leader yet:
          ru: лидера ещё нет
          holds: cluster.leader is not none and cluster.timeline is not none
        the switchover has not changed the leader yet:
          ru: переключение ещё не сменило лидера
          holds: not leader_must_change or cluster.leader != old_leader
          now: cluster.leader
        the synchronous standbys are not back yet:
          ru: синхронные реплики ещё не вернулись
          holds: cluster.sync_standbys | length >= sync_count
        writes have not resumed on every path yet:
          ru: запись возобновилась ещё не на всех путях
          holds: >-
            workload.drill | items | selectattr('0', 'in', routes) | map('last') | selectattr('silent_ms', 'lt', 1500)
            | selectattr('last_by', 'equalto', cluster.leader) | list | length == routes | length
          now: none
    within: 5m
    stable_for: 2s
    expect: *healthy
    capture:
      new_leader: cluster.leader

  - id: judge
    title:
      ru: Запись всегда принимал только один узел
      en: Only one node accepted writes at any time
    workload:
      stop: drill
    within: 30s
    expect:
      - overlap == []
      - unexpected == []
      - duplicated == []
      - holds: not lossless or lost == []
        ru: при синхронной фиксации нет потерянных подтверждённых записей
        en: no acknowledged write is lost if commits wait for a standby
        now: lost_count
    capture:
      acked: acked
      lost: lost
      lost_count: lost_count
      overlap: overlap
      outage_ms: paths | items | selectattr('0', 'in', routes) | map('last') | map(attribute='gap_ms') | max
    proves:
      ru: >-
        Потеряно подтверждённых записей: {{ lost_count }} из {{ acked }}.{% if not synchronous %} Без `synchronous_mode`
        потери возможны.{% elif not lossless %} Режим синхронный, но `synchronous_commit` = `{{ synchronous_commit }}` допускает
        потери.{% endif %}
      en: >-
        {{ lost_count }} of {{ acked }} acknowledged writes were lost.{% if not synchronous %} Without `synchronous_mode`,
        losses are possible.{% elif not lossless %} The mode is synchronous, but `synchronous_commit` = `{{ synchronous_commit }}` allows
        losses.{% endif %}

  - id: switched
    when: params.fault == 'switchover'
    title:
      ru: Лидером стал названный узел
      en: The requested node has become leader
    cluster: {}
    expect:
      - holds: new_leader == candidate
        ru: лидер — {{ candidate }}
        en: the leader is {{ candidate }}
    hint:
      ru: "ответ агента: {{ agent_answer }}"
      en: "the agent answered: {{ agent_answer }}"
    proves:
      ru: >-
        Роль лидера передана от {{ old_leader }} к {{ candidate }}{% if params.to and candidate != params.to %}, потому что
        {{ params.to }} не был {{ 'синхронной ' if synchronous else 'работающей ' }}репликой{% endif %}.
      en: >-
        The leader role moved from {{ old_leader }} to {{ candidate }}{% if params.to and candidate != params.to %}, because
        {{ params.to }} was not a {{ 'synchronous' if synchronous else 'streaming' }} standby{% endif %}.

  - id: failover
    when: needs_failover
    title:
      ru: Кластер справился без старого лидера
      en: The cluster coped without its old leader
    cluster: {}
    expect:
      - holds: failed_over
        ru: во время сбоя лидером становится другой узел
        en: another node becomes leader during the fault
      - holds: resumed
        ru: во время сбоя запись возобновляется на всех путях
        en: writes resume on every path during the fault
    hint:
      ru: >-
        за {{ patience_ms // 1000 }} с {{ 'запись возобновилась не на всех путях' if failed_over else 'другой узел не стал лидером' }},
        и labrun отменил сбой
      en: >-
        {{ 'writes did not resume on every path' if failed_over else 'no other node became leader' }} within
        {{ patience_ms // 1000 }} s, and labrun undid the fault

finally:
  - id: healed
    when: params.fault not in ['switchover', 'restart']
    title:
      ru: Все сбои отменены
      en: All faults are undone
    fault:
      do: heal
      on: all
