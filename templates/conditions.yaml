# The texts of common conditions, by the kind of step; `cluster` also serves `wait`.
# A condition without its own text gets the one with the same expression, in an author's check too. So a text here must be
# true in any check: it says nothing about the query or the program, and uses only values that the expression uses.

cluster:
  - holds: (cluster.members | selectattr('node', 'equalto', leader) | first).state == 'streaming'
    ru: "{{ leader }} получает WAL"
    en: "{{ leader }} is streaming"
  - holds: (cluster.members | selectattr('node', 'equalto', old_leader) | first).state == 'streaming'
    ru: "{{ old_leader }} получает WAL"
    en: "{{ old_leader }} is streaming"
  - holds: (cluster.members | selectattr('node', 'equalto', params.cascade) | first).state == 'streaming'
    ru: "{{ params.cascade }} получает WAL"
    en: "{{ params.cascade }} is streaming"
  - holds: (cluster.members | selectattr('node', 'equalto', params.upstream) | first).state == 'streaming'
    ru: "{{ params.upstream }} получает WAL"
    en: "{{ params.upstream }} is streaming"
  - holds: cluster.disagreements == []
    ru: сведения о ролях узлов не противоречат друг другу
    en: all sources agree about the roles of the nodes
  - holds: cluster.leader == leader
    ru: лидер — {{ leader }}
    en: the leader is {{ leader }}
  - holds: cluster.leader == old_leader
    ru: лидер — {{ old_leader }}
    en: the leader is {{ old_leader }}
  - holds: cluster.leader == params.new
    ru: лидер — {{ params.new }}
    en: the leader is {{ params.new }}
  - holds: cluster.leader is not none
    ru: в кластере есть лидер
    en: the cluster has a leader
    now: none
  - holds: cluster.leader is not none and cluster.leader != old_leader
    ru: лидер — другой узел, не {{ old_leader }}
    en: a node other than {{ old_leader }} is the leader
  - holds: cluster.leader not in [params.upstream, params.cascade]
    ru: лидер — не {{ params.upstream }} и не {{ params.cascade }}
    en: the leader is neither {{ params.upstream }} nor {{ params.cascade }}
    now: cluster.leader
  - holds: cluster.members | selectattr('primary') | list == []
    ru: ни один узел не действует как primary
    en: no node acts as primary
    now: cluster.members | selectattr('primary') | map(attribute='node') | list
  - holds: cluster.members | selectattr('primary') | map(attribute='node') | list == [cluster.leader]
    ru: как primary действует лидер, и только он
    en: the leader is the only node that acts as primary
  - holds: cluster.members | selectattr('role', 'equalto', 'down') | list == []
    ru: все узлы отвечают
    en: every node answers
    now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
  - holds: cluster.members | selectattr('state', 'equalto', 'streaming') | list | length >= 1
    ru: хотя бы одна реплика получает WAL
    en: at least one standby is streaming
    now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
  - holds: cluster.members | selectattr('state', 'equalto', 'streaming') | list | length >= 2
    ru: не меньше двух реплик получают WAL
    en: at least two standbys are streaming
    now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
  - holds: cluster.replicas != []
    ru: хотя бы одна реплика получает WAL
    en: at least one standby is streaming
  - holds: cluster.replicas | length == 1
    ru: ровно одна реплика получает WAL
    en: exactly one standby is streaming
  - holds: cluster.replicas | length == cluster.members | length - 1
    ru: все узлы, кроме одного, получают WAL
    en: all nodes but one are streaming
    now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
  - holds: cluster.sync_standbys != []
    ru: есть синхронная реплика
    en: there is a synchronous standby
    now: none
  - holds: cluster.sync_standbys == [standby]
    ru: "{{ standby }} — единственная синхронная реплика"
    en: "{{ standby }} is the only synchronous standby"
  - holds: cluster.sync_standbys | length == 1
    ru: есть ровно одна синхронная реплика
    en: there is exactly one synchronous standby
  - holds: cluster.sync_standbys[0] in cluster.replicas
    ru: синхронная реплика получает WAL
    en: the synchronous standby is streaming
    now: cluster.members | map(attribute='node') | zip(cluster.members | map(attribute='state')) | map('join', ' ') | list
  - holds: cluster.timeline == 1
    ru: лидер на линии времени 1
    en: the leader is on timeline 1
  - holds: not cluster.synchronous or cluster.sync_standbys != []
    ru: в синхронном режиме есть синхронная реплика
    en: there is a synchronous standby if the mode is synchronous
    now: none
  - holds: old_leader in cluster.members | selectattr('primary') | map(attribute='node') | list
    ru: "{{ old_leader }} действует как primary"
    en: "{{ old_leader }} acts as primary"
    now: none
  - holds: proxy.ports.read.up | length >= 2
    ru: точка входа read ведёт хотя бы на два сервера
    en: the entry point read leads to at least two servers
    now: proxy.ports.read.up
  - holds: proxy.up == [cluster.leader]
    ru: HAProxy считает живым только лидера
    en: HAProxy reports only the leader as up
  - holds: workload.clients.proxy.acked >= params.acks
    ru: подтверждённых записей через HAProxy не меньше {{ params.acks }}
    en: at least {{ params.acks }} writes through HAProxy are acknowledged
  - holds: workload.writers.direct.acked >= 20
    ru: подтверждённых записей напрямую не меньше 20
    en: at least 20 direct writes are acknowledged
  - holds: workload.writers.direct.acked >= 50
    ru: подтверждённых записей напрямую не меньше 50
    en: at least 50 direct writes are acknowledged
  - holds: workload.writers.direct.acked >= acks_then + 50
    ru: новых подтверждённых записей напрямую не меньше 50
    en: at least 50 more direct writes are acknowledged
    now: workload.writers.direct.acked - acks_then
  - holds: workload.writers.direct.acked >= params.acks
    ru: подтверждённых записей напрямую не меньше {{ params.acks }}
    en: at least {{ params.acks }} direct writes are acknowledged
  - holds: workload.writers.proxy.acked >= params.acks
    ru: подтверждённых записей через HAProxy не меньше {{ params.acks }}
    en: at least {{ params.acks }} writes through HAProxy are acknowledged

haproxy:
  - holds: up == [candidate]
    ru: HAProxy считает живым только {{ candidate }}
    en: HAProxy reports only {{ candidate }} as up
  - holds: up == [leader]
    ru: HAProxy считает живым только {{ leader }}
    en: HAProxy reports only {{ leader }} as up
  - holds: up == [new_leader]
    ru: HAProxy считает живым только {{ new_leader }}
    en: HAProxy reports only {{ new_leader }} as up

workload:
  - holds: acked > 0
    ru: подтверждена хотя бы одна запись
    en: at least one write is acknowledged
  - holds: duplicated == []
    ru: нет записей, сохранённых дважды
    en: no write is stored twice
    now: duplicated | length
  - holds: linearizable
    ru: история чтений и записей линеаризуема
    en: the history of reads and writes is linearizable
    now: none
  - holds: linearizable is not none
    ru: labrun может определить, линеаризуема ли история
    en: labrun can decide whether the history is linearizable
    now: none
  - holds: lost == []
    ru: нет потерянных подтверждённых записей
    en: no acknowledged write is lost
    now: lost_count
  - holds: lost_count > 0
    ru: потеряна хотя бы одна подтверждённая запись
    en: at least one acknowledged write is lost
  - holds: new_leader in paths.direct.acked_by
    ru: "{{ new_leader }} подтверждает записи напрямую"
    en: "{{ new_leader }} acknowledges direct writes"
    now: paths.direct.acked_by | list
  - holds: new_leader in paths.proxy.acked_by
    ru: "{{ new_leader }} подтверждает записи через HAProxy"
    en: "{{ new_leader }} acknowledges writes through HAProxy"
    now: paths.proxy.acked_by | list
  - holds: overlap == []
    ru: никакие два узла не подтверждают записи одновременно
    en: no two nodes acknowledge writes at the same time
    now: overlap | map(attribute='older.node') | chain(overlap | map(attribute='newer.node')) | unique | list
  - holds: paths.direct.acked_before_fault > 0
    ru: до сбоя подтверждена хотя бы одна запись напрямую
    en: a direct write is acknowledged before the fault
  - holds: paths.direct.gap_closed
    ru: запись напрямую возобновляется
    en: direct writes resume
  - holds: paths.pooler.gap_closed
    ru: запись через PgBouncer возобновляется
    en: writes through PgBouncer resume
  - holds: paths.proxy.acked_before_fault > 0
    ru: до сбоя подтверждена хотя бы одна запись через HAProxy
    en: a write through HAProxy is acknowledged before the fault
  - holds: paths.proxy.gap_closed
    ru: запись через HAProxy возобновляется
    en: writes through HAProxy resume
  - holds: paths.proxy.indeterminate == 0
    ru: нет записей через HAProxy с неизвестным исходом
    en: no write through HAProxy has an unknown outcome
  - holds: paths.proxy.rejected + paths.proxy.indeterminate > 0
    ru: хотя бы одна запись через HAProxy завершается ошибкой
    en: at least one write through HAProxy fails
  - holds: paths.proxy.rejected == 0
    ru: нет отклонённых записей через HAProxy
    en: no write through HAProxy is rejected
  - holds: phantom_reads == []
    ru: нет чтений, вернувших отклонённое или никем не записанное значение
    en: no read returns a value that was rejected or never written
    now: phantom_reads | length
  - holds: reads_that_went_back == []
    ru: нет чтений, вернувших более старое значение, чем предыдущие
    en: no read returns an older value than an earlier read
    now: reads_that_went_back | length
  - holds: stale_reads == []
    ru: нет чтений на primary, вернувших устаревшее значение
    en: no read on a primary returns an old value
    now: stale_reads | length
  - holds: unexpected == []
    ru: в таблице нет отклонённых или не отправленных записей
    en: no write is stored that was rejected or never sent
    now: unexpected | length

fault:
  - holds: role != 'leader'
    ru: затронутый узел — не лидер
    en: the affected node is not the leader
  - holds: role == 'leader'
    ru: затронутый узел — лидер
    en: the affected node is the leader

operate:
  - holds: role != 'leader'
    ru: затронутый узел — не лидер
    en: the affected node is not the leader
  - holds: role == 'leader'
    ru: затронутый узел — лидер
    en: the affected node is the leader

sql:
  - holds: node != leader
    ru: отвечает другой узел, не {{ leader }}
    en: a node other than {{ leader }} answers

http:
  - holds: status == 200
    ru: ответ имеет статус 200
    en: the response has status 200

exec:
  - holds: code == 0
    ru: программа завершается с кодом 0
    en: the program exits with code 0
