lab: labrun/v1
name: greetings
title: Greetings
lang: en
vars: {word: hello}
topology:
  nodes:
    replica: &node {kind: service, program: {command: [sleep, "600"], package: coreutils}, ready: {exec: ["true"]}}
    proxy: *node
    leader: *node
    dcs: *node
parts:
  - {id: first, title: First, checks: [{use: greets, with: {node: dcs}}]}
  - id: second
    title: Second
    checks: [{id: wrong, use: greets, with: {node: proxy, word: "no {{ checks.greets.said }}"}}]
  - id: third
    title: Third
    needs: [second]
    checks: [{id: late, use: greets, with: {node: leader, word: "{{ checks.wrong.said }}"}}]
