# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: a-standby-was-down
title:
  ru: "Одна из реплик не работала с самого начала"
  en: "One of the standbys was down from the beginning"
before:
  - do: stop
    on: pg-c
only: reads
diagnosis:
  by: check
  check: standby-reads
  verdict: inconclusive
  says: With only one standby
