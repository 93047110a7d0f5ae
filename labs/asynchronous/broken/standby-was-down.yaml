# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: standby-was-down
title:
  ru: "Реплика не работала с самого начала"
  en: "The standby was down from the beginning"
before:
  - do: stop
    on: replica
only: loss
diagnosis:
  by: check
  check: async-loss
  verdict: inconclusive
  says: at least one standby is streaming
