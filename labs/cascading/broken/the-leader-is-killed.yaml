# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-leader-is-killed
title:
  ru: "Убит лидер, а не вышестоящий узел"
  en: "The leader is killed, not the upstream"
edits:
  - file: checks/upstream-lost.yaml
    find: "      do: kill\n      on: \"{{ params.upstream }}\"\n"
    replace: "      do: kill\n      on: leader\n"
only: upstream-lost
diagnosis:
  by: check
  check: upstream-lost
  verdict: inconclusive
  says: the affected node is not the leader
