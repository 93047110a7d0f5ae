# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: without-slots
title:
  ru: Слоты репликации выключены, и ничто не гарантирует возвращение
  en: Replication slots are off, and nothing guarantees that a node can rejoin
edits:
  - find: "use_slots: true"
    replace: "use_slots: false"
diagnosis:
  by: check
  check: rejoin
  verdict: fail
  says: has an active replication slot
