# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: deadlocks-last-an-hour
title:
  ru: Сервер ищет взаимоблокировку только через час
  en: The server looks for a deadlock only after an hour
edits:
  - find: 'deadlock_timeout: 300ms'
    replace: 'deadlock_timeout: 1h'
only: deadlock
diagnosis:
  by: check
  check: deadlock
  verdict: fail
  says: the statement did not end
