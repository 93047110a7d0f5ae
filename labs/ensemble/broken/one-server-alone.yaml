# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: one-server-alone
title:
  ru: "Два из трёх серверов не работали, и лидера ансамбля нет"
  en: "Two of three servers were down, and the ensemble has no leader"
before:
  - do: stop
    on: zoo-1
  - do: stop
    on: zoo-2
only: leader-lost
diagnosis:
  by: check
  check: ensemble-leader-lost
  verdict: inconclusive
  says: the cluster has a leader
