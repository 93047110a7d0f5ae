# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: without-takeover-asynchronous
title:
  ru: "В асинхронном режиме задан только takeover_after"
  en: "Only takeover_after is set in asynchronous mode"
edits:
  - file: checks/early-takeover.yaml
    find: 'takeover_asynchronous: "{{ not is_quorum }}"'
    replace: "takeover_asynchronous: false"
only: asynchronous
diagnosis:
  by: check
  check: asynchronous-takeover
  verdict: fail
  says: "in asynchronous mode also takeover_asynchronous"
