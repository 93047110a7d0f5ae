# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: waits-are-not-logged
title:
  ru: Сервер не пишет в журнал об ожидании блокировок
  en: The server does not log waits for locks
edits:
  - find: 'log_lock_waits: "on"'
    replace: 'log_lock_waits: "off"'
only: queue
diagnosis:
  by: check
  check: queue
  verdict: fail
  says: the log has a line about the wait
