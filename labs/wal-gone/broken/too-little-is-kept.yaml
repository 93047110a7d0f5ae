# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: too-little-is-kept
title:
  ru: "Слоту с самого начала разрешено удерживать слишком мало"
  en: "The slot may retain too little WAL from the beginning"
edits:
  - find: "                wal_keep_size: 16MB\n"
    replace: "                wal_keep_size: 16MB\n                max_slot_wal_keep_size: 16MB\n"
only: kept
diagnosis:
  by: check
  check: wal-kept
  verdict: fail
  says: the leader still has the WAL segment
