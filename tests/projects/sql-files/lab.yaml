lab: labrun/v1
name: scripts
title: Scripts
submission: {files: [sql], project: project}
topology:
  defaults: {postgres: {agent: none}}
  nodes:
    db: {kind: postgres}
parts:
  - {id: dump, checks: [{use: script, id: dump, with: {file: sql/dump.sql}}]}
  - {id: transactions, checks: [{use: script, id: transactions, with: {file: sql/transactions.sql}}]}
  - {id: variables, checks: [{use: script, id: variables, with: {file: sql/variables.sql}}]}
  - id: errors
    title: Each statement has its result
    steps:
      - sql: {on: db, file: sql/errors.sql, user: student, once: true}
        expect:
          - errors | map(attribute='line') | list == [2, 4, 8, 12]
          - errors | map(attribute='last_line') | list == [2, 5, 9, 12]
          - queries | map(attribute='rows') | list == [[], [[0]], []]
          - statements[0].command == 'CREATE TABLE' and database == 'postgres'
          - "'count(*)' in text and 'LIMIT' not in text"
  - id: bytes
    title: A cell need not be UTF-8
    steps:
      - sql: {on: db, file: sql/bytes.sql, user: student, once: true, allow_errors: true}
        expect: [first == 'Ж']
  - {id: strict, checks: [{use: script, id: strict, with: {file: sql/errors.sql}}]}
  - {id: absent, checks: [{use: script, id: absent, with: {file: sql/absent.sql}}]}
  - {id: server-file, checks: [{use: script, id: server-file, with: {file: sql/server-file.sql}}]}
  - id: other-user
    title: The user stays the same
    steps:
      - sql: {on: db, file: sql/other-user.sql, user: student, once: true}
        expect: [first == 'postgres']
