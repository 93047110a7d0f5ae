# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: a-standby-is-killed
title:
  ru: "Убита реплика, а не лидер"
  en: "A standby is killed, not the leader"
edits:
  - file: checks/reads-failover.yaml
    find: "      do: kill\n      on: leader\n"
    replace: "      do: kill\n      on: replica\n"
only: failover
diagnosis:
  by: check
  check: reads-failover
  verdict: inconclusive
  says: the affected node is the leader
