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
    title: Two web servers share the requests
    points: 2
    steps:
      - {http: {on: lb, path: /}, repeat: 500}   # a warm-up: each worker of nginx begins with the first server
      - {http: {on: lb, path: /, expect_body: 'web\d'}, repeat: 100,
         expect: [answers.web1 | default(0) >= 40, answers.web2 | default(0) >= 40],
         hint: Each web server must get about half of 100 requests}
      - fault: {do: kill, on: [web1, web2]}
      - {http: {on: lb, path: /}, within: 15s, expect: [error is not none or status >= 500], hint: The balancer must not answer by itself}
