# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: without-route
title:
  ru: "Рядом со вторым PgBouncer не работает labrun-agent route"
  en: "labrun-agent route does not run beside the second PgBouncer"
edits:
  - find: "route: store  "
    replace: ""
only: automatic
diagnosis:
  by: check
  check: routed-switchover
  verdict: fail
  says: "PgBouncer runs without labrun-agent route"
