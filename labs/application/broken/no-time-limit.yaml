# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: no-time-limit
title:
  ru: Ожидание ответа не ограничено
  en: The wait for an answer has no limit
edits:
  - file: files/app.py
    find: "ANSWER_SECONDS = 2"
    replace: "ANSWER_SECONDS = None"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "stopped answering"
