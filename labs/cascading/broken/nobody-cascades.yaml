# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: nobody-cascades
title:
  ru: "Тега replicatefrom нет, и обе реплики подключены к лидеру"
  en: "The replicatefrom tag is missing, and both standbys are connected to the leader"
edits:
  - find: "          replicatefrom: pg-b\n"
    replace: "          nofailover: true\n"
only: cascade
diagnosis:
  by: check
  check: cascade
  verdict: fail
  says: streams from the leader
