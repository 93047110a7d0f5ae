# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: health-checks-without-tls
title:
  ru: HAProxy проверяет узлы только без TLS
  en: HAProxy checks the nodes only without TLS
edits:
  - find: "          - {node: pg-a, name: pg-a-tls, check_tls: true}\n"
    replace: ""
  - find: "          - {node: pg-b, name: pg-b-tls, check_tls: true}\n"
    replace: ""
diagnosis:
  by: check
  check: tls-rest
  verdict: fail
  says: does not find the leader
