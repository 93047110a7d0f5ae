# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: wal-level-replica
title:
  ru: WAL не годится для логической репликации
  en: The WAL is not suitable for logical replication
edits:
  - find: "wal_level: logical"
    replace: "wal_level: replica"
diagnosis:
  by: check
  check: logical-upgrade
  verdict: fail
  says: does not contain enough for logical replication
