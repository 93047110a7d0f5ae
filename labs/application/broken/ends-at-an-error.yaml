# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: ends-at-an-error
title:
  ru: Программа завершается при ошибке соединения
  en: The program ends when a connection fails
edits:
  - file: files/app.py
    find: "    except psycopg2.Error:\n        connection = after_error(connection)\n        raise"
    replace: "    except psycopg2.Error as error:\n        print(f\"fatal error: {error}\".splitlines()[0], flush=True)\n        os._exit(1)"
only: failover
diagnosis:
  by: check
  check: application
  verdict: fail
  says: "by itself"
