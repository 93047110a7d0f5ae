# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: listens-only-once
title:
  ru: LISTEN выполняется только в первом сеансе
  en: Only the first session runs LISTEN
edits:
  - file: files/app.py
    find: "    while True:\n        try:\n            connection = psycopg2.connect(\"\", application_name=\"shop-listener\")"
    replace: "    has_listened = False\n    while True:\n        try:\n            connection = psycopg2.connect(\"\", application_name=\"shop-listener\")"
  - file: files/app.py
    find: "            connection.cursor().execute(\"LISTEN orders\")\n"
    replace: "            if not has_listened:\n                connection.cursor().execute(\"LISTEN orders\")\n                has_listened = True\n"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "the second request does not"
