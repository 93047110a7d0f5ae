lab: labrun/v1
name: weights
title: Weighted round robin for shop.test
topology:
  nodes:
    haproxy: &brought {kind: service, ports: {http: 80}}
    web1: *brought
    web2: *brought
    web3: *brought
parts:
  - id: host
    title: Other host names are refused
    steps:
      - {http: &shop {on: haproxy, path: /, headers: {Host: shop.test}}, within: 10s, expect: [status == 200]}
      - {http: {on: haproxy, path: /, headers: {Host: "{{ run.random }}.test"}}, expect: [status >= 400]}
  - id: weights
    title: The weights are 2, 3 and 4
    points: 3
    steps:
      - http: {<<: *shop, expect_body: 'web\d'}
        repeat: 90
        expect: ["answers == {'web1': 20, 'web2': 30, 'web3': 40}"]
        hint: The weights are wrong
      - fault: {do: kill, on: web1}
      - fault: {do: kill, on: web2}
      - fault: {do: kill, on: web3}
      - {http: *shop, within: 30s, expect: [status >= 500], hint: HAProxy must not answer by itself}
