lab: labrun/v1
name: grading
title: A load balancer
topology:
  nodes:
    lb: &brought {kind: service, ports: {http: 80}}   # only ports: students bring it
    web1: *brought
    web2: *brought
parts:
  - id: turns
    title: Two web servers answer in turn
    points: 2
    steps:
      - http: {on: lb, path: /, expect_body: 'web\d'}
        repeat: 10
        expect: ["answers == {'web1': 5, 'web2': 5}"]
      - fault: {do: kill, on: web1}
      - fault: {do: kill, on: web2}
      - {http: {on: lb, path: /}, within: 15s, expect: [error is not none or status >= 500], hint: The balancer must not answer by itself}
