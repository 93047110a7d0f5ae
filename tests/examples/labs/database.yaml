lab: labrun/v1
name: database
title: PostgreSQL without an agent
lang: en
submission: {files: [solution.sql], project: templates}   # any folder will do
topology:
  defaults: {postgres: {agent: none}}
  nodes:
    db: {kind: postgres}
    pg-c: {kind: postgres, empty: true}
parts:
  - id: table
    title: Steps
    steps:
      - {sql: {on: db, run: SELECT 1}, expect: [first == 1]}
