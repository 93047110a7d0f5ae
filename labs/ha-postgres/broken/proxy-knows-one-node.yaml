# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: proxy-knows-one-node
title:
  ru: HAProxy знает только первый узел
  en: HAProxy knows only the first node
by_hand:
  - node: haproxy
    file: haproxy.cfg
    find: server pg-slave
    replace: "# server pg-slave"
only: failover
diagnosis:
  by: check
  check: failover
  verdict: fail
  says: "expected: HAProxy reports only"
