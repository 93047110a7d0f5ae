# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: tls-is-optional
title:
  ru: pg_hba.conf не требует TLS
  en: pg_hba.conf does not require TLS
edits:
  - file: checks/tls-postgres.yaml
    find: "hostssl all all"
    replace: "host all all"
diagnosis:
  by: check
  check: tls-postgres
  verdict: fail
  says: still accepts connections without TLS
