# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: retry-without-a-key
title:
  ru: Запись повторяется без уникального ключа
  en: A write is repeated without a unique key
edits:
  - file: files/schema.sql
    find: "bigint PRIMARY KEY"
    replace: "bigint"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "stored twice"
