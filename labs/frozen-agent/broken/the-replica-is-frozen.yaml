# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-replica-is-frozen
title:
  ru: "Приостановлен агент реплики, а не лидера"
  en: "The replica's agent is suspended, not the leader's"
edits:
  - file: checks/frozen-agent.yaml
    find: "      do: freeze\n      on: leader\n"
    replace: "      do: freeze\n      on: replica\n"
only: frozen
diagnosis:
  by: check
  check: frozen-agent
  verdict: inconclusive
  says: the affected node is the leader
