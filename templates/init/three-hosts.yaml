lab: labrun/v1
name: three-hosts
title: {ru: Кластер на трёх хостах, en: A cluster on three hosts}
topology:
  preset: ha
  defaults:
    postgres:
      patroni: {bootstrap: {dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5}}}
  nodes:                                   # the nodes of a host fail together; a node can also have a zone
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
  - {id: routing, needs: [ready], checks: [{use: routing}]}
  - id: survival
    needs: [ready]
    checks:
      - use: survival
        with:
          faults: [kill, isolate]          # a host dies, or is cut off and keeps running
          max_outage: 40s                  # what the design promises
          max_lost_writes: 0
          tolerate: []                     # or hosts whose loss you accept
