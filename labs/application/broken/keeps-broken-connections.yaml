# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: keeps-broken-connections
title:
  ru: Пул оставляет разорванные соединения
  en: The pool keeps broken connections
edits:
  - file: files/app.py
    find: "    if connection is not None:\n        connection.close()\n    return None"
    replace: "    return connection"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "app keeps failing"
