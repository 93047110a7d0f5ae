# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: agents-without-tls
title:
  ru: Агенты обращаются к etcd без TLS
  en: The agents connect to etcd without TLS
edits:
  - file: checks/tls-store.yaml
    find: "protocol: https\n          cacert: \"{{ nodes[standby].certificates }}/ca.crt\""
    replace: "protocol: http"
  - file: checks/tls-store.yaml
    find: "protocol: https\n          cacert: \"{{ nodes[leader].certificates }}/ca.crt\""
    replace: "protocol: http"
diagnosis:
  by: check
  check: tls-store
  verdict: fail
  says: cannot connect to etcd
