lab: labrun/v1
name: changes
title: Steps that change a node or the DCS
lang: en
topology:
  defaults:
    postgres:
      patroni:
        scope: changes
        bootstrap:
          pg_hba: [host all all all md5, host replication all all md5]
        postgresql:
          authentication:
            superuser: {username: postgres, password: example}
            replication: {username: replicator, password: example}
  nodes:
    etcd: {kind: etcd}
    pg: {kind: postgres, needs: [etcd]}
parts:
  - {id: once, title: A program, checks: [{use: once}]}
  - {id: stopped, title: A stopped node, checks: [{use: stopped}]}
