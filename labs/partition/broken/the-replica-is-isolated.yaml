# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-replica-is-isolated
title:
  ru: "Отрезана реплика, а не лидер"
  en: "The replica is isolated, not the leader"
edits:
  - file: checks/isolation.yaml
    find: "      do: isolate\n      on: leader\n"
    replace: "      do: isolate\n      on: replica\n"
only: isolation
diagnosis:
  by: check
  check: isolation
  verdict: inconclusive
  says: the affected node is the leader
