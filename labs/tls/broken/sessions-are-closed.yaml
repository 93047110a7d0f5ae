# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: sessions-are-closed
title:
  ru: HAProxy закрывает сеансы при переходе на HTTPS
  en: HAProxy closes the sessions during the change to HTTPS
edits:
  - find: "shutdown_sessions: false"
    replace: "shutdown_sessions: true"
diagnosis:
  by: check
  check: tls-rest
  verdict: fail
  says: HAProxy closed the sessions
