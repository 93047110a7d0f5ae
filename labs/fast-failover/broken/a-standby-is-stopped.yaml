# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: a-standby-is-stopped
title:
  ru: "Остановлена реплика, а не лидер"
  en: "A standby is stopped, not the leader"
edits:
  - file: checks/fast-failover.yaml
    find: "fault: {do: stop, on: leader}"
    replace: "fault: {do: stop, on: replica}"
only: failover
diagnosis:
  by: check
  check: fast-failover
  verdict: inconclusive
  says: the affected node is the leader
