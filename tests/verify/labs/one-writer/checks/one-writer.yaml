check: labrun/v1
name: one-writer
title: The leader is isolated
proves: Two nodes never acknowledge writes at the same time.
steps:
  - id: before
    cluster: {}
    within: proxy
    require:
      - cluster.leader is not none
      - cluster.members | selectattr('state', 'equalto', 'streaming') | list | length == 1
    capture:
      leader: cluster.leader
      standby: (cluster.members | selectattr('state', 'equalto', 'streaming') | first).node
  - id: writers
    workload:
      start: {name: writers, paths: [each]}
  - id: acks-before
    wait:
      until:
        the leader has too few acknowledged writes: workload.writers[leader].acked >= 20
    within: 15s
  - id: isolate
    fault: {do: isolate, on: leader}
  - id: acks-after
    wait:
      until:
        the standby has too few acknowledged writes: workload.writers[standby].acked >= 100
    within: failover
  - id: judge
    workload:
      stop: writers
    within: 30s
    require:
      - acked > 0
    expect:
      - overlap == []
      # Asynchronous replication loses writes here.
      - lost_count is not none
finally:
  - id: healed
    fault: {do: heal, on: all}
