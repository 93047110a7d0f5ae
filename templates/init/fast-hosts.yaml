lab: labrun/v1
name: fast-hosts
title: {ru: Три хоста с быстрой сменой лидера, en: Three hosts with a fast failover}
topology:
  preset: ha
  defaults:
    postgres:                              # a standby replaces a silent leader after 1.5 s; this needs labrun-agent
      patroni: {bootstrap: {dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, takeover_after: 1.5}}}
    haproxy:
      settings: {route: store}             # HAProxy learns of the new leader at once
  nodes:                                   # the nodes of a host fail together
    etcd-1: {kind: etcd, host: m1}
    etcd-2: {kind: etcd, host: m2}
    etcd-3: {kind: etcd, host: m3}
    pg-1: {kind: postgres, host: m1}
    pg-2: {kind: postgres, host: m2}
    pg-3: {kind: postgres, host: m3}
    lb-1: {kind: haproxy, host: m1, publish: {sql: 5000}}
    lb-2: {kind: haproxy, host: m2, publish: {sql: 5001}}
parts:
  - {id: ready, checks: [{use: cluster-ready}]}
  - id: survival
    needs: [ready]
    checks:
      - use: survival
        with:
          faults: [kill, isolate]          # a host dies, or is cut off and keeps running
          max_outage: 8s                   # what the design promises, with room for a busy computer
          max_lost_writes: 0
