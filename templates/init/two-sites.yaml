lab: labrun/v1
name: two-sites
title: {ru: Кластер на двух площадках, en: A cluster at two sites}
topology:
  preset: ha
  defaults:
    postgres:
      patroni:
        bootstrap:                         # with this setting, a node's zone is its site; also try local_only and remote_only
          dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, synchronous_cross_site: prefer_remote}
  nodes:
    etcd-1: {kind: etcd, zone: east}
    etcd-2: {kind: etcd, zone: west}
    etcd-3: {kind: etcd, zone: third}      # without a third place, one site has the store's majority
    pg-1: {kind: postgres, zone: east}
    pg-2: {kind: postgres, zone: east}
    pg-3: {kind: postgres, zone: west}
    pg-4: {kind: postgres, zone: west}
    lb-1: {kind: haproxy, zone: east, publish: {sql: 5000}}
    lb-2: {kind: haproxy, zone: west, publish: {sql: 5001}}
parts:
  - {id: ready, checks: [{use: cluster-ready}]}
  - id: survival
    needs: [ready]
    checks:
      - use: survival
        with:
          only: [east, west, third]        # without this line, each node is also lost alone
          max_outage: 40s
          max_lost_writes: 0
