# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: no-replica-may-take-over
title:
  ru: Ни одной реплике не разрешено стать мастером
  en: No replica may become the master
edits:
  - file: files/redis.conf
    find: "protected-mode no"
    replace: "protected-mode no\nreplica-priority 0"
only: failover
diagnosis:
  by: check
  check: failover
  verdict: fail
  says: appointed a new master
