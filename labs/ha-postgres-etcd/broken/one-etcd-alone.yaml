# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: one-etcd-alone
title:
  ru: Два из трёх серверов etcd не работали, и у etcd нет лидера
  en: Two of three etcd servers were down, and etcd has no leader
before:
  - do: stop
    on: etcd-1
  - do: stop
    on: etcd-2
only: etcd-leader
diagnosis:
  by: check
  check: ensemble-leader-lost
  verdict: inconclusive
  says: the cluster has a leader
