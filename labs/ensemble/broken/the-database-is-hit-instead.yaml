# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-database-is-hit-instead
title:
  ru: "Убит лидер PostgreSQL, а не ансамбля"
  en: "PostgreSQL’s leader is killed, not the ensemble’s"
edits:
  - file: checks/ensemble-leader-lost.yaml
    find: "      do: kill\n      on: dcs_leader\n"
    replace: "      do: kill\n      on: leader\n"
only: leader-lost
diagnosis:
  by: check
  check: ensemble-leader-lost
  verdict: fail
  says: must never be true
