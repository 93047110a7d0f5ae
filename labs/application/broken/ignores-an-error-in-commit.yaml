# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: ignores-an-error-in-commit
title:
  ru: Ошибка в COMMIT считается успехом
  en: An error in COMMIT counts as a success
edits:
  - file: files/app.py
    find: "        connection.commit()\n"
    replace: "        try:\n            connection.commit()\n        except psycopg2.Error:\n            connection = after_error(connection)\n"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "acknowledged writes that are not stored"
