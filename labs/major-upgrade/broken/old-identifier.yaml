# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: old-identifier
title:
  ru: В DCS остался старый идентификатор кластера
  en: The old identifier of the cluster remains in the DCS
edits:
  - file: checks/pg-upgrade.yaml
    find: "delete: true"
    replace: "delete: false"
diagnosis:
  by: check
  check: pg-upgrade
  verdict: fail
  says: has not started the upgraded cluster
