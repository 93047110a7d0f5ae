# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: only-the-first-master-is-limited
title:
  ru: min-replicas-to-write задан только на первом мастере
  en: Only the first master has min-replicas-to-write
edits:
  - file: files/redis.conf
    find: "replicaof "
    replace: "min-replicas-to-write 0\nreplicaof "
only: limit
diagnosis:
  by: check
  check: limit
  verdict: fail
  says: min-replicas-to-write is 1 on redis-2
