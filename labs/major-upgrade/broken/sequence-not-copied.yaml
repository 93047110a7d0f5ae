# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: sequence-not-copied
title:
  ru: Значение последовательности не перенесено
  en: The value of the sequence is not copied
edits:
  - file: checks/logical-upgrade.yaml
    find: "setval('labrun_orders_id_seq', {{ last_id }})"
    replace: "{{ last_id }}"
diagnosis:
  by: check
  check: logical-upgrade
  verdict: fail
  says: numbers that are already in use
