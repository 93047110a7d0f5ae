# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-leader-first
title:
  ru: "Первым перезапускают лидера"
  en: "The leader is restarted first"
edits:
  - file: checks/rolling-restart.yaml
    find: "      do: restart\n      on: \"{{ one }}\"\n"
    replace: "      do: restart\n      on: leader\n"
only: rolling
diagnosis:
  by: check
  check: rolling-restart
  verdict: inconclusive
  says: the affected node is not the leader
