# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: keeps-read-only-connections
title:
  ru: Пул оставляет соединение, если сервер ответил ошибкой
  en: The pool keeps a connection whose server has answered with an error
edits:
  - file: files/app.py
    find: "    if connection is not None:\n        connection.close()\n    return None"
    replace: "    if connection is None or connection.closed:\n        return None\n    connection.rollback()\n    return connection"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "on the standby"
