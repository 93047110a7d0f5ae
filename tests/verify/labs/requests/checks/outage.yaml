check: labrun/v1
name: outage
title: An outage
proves: Requests fail while the server is stopped, and succeed afterwards.
steps:
  # The picture must not name this fault, although it is close in time.
  - fault: {do: pause, on: web}
  - fault: {do: heal, on: web}
  - workload: {start: {name: visitors, http: {on: web, path: "/?token={{ vars.password }}", expect_body: 'release \d+'}, clients: 2}}
  - {http: {on: web, path: /}, within: 60s, require: [workload.visitors.http.acked >= 5]}
  - fault: {do: kill, on: web}
  - {logs: {on: web}, within: 60s, require: [workload.visitors.http.rejected >= 10], capture: {before: workload.visitors.http.acked}}
  - fault: {do: start, on: web}
  # `clients_back` alone also counts requests that were answered just before the signal arrived.
  - {http: {on: web, path: /}, within: 60s, expect: [workload.visitors.http.clients_back == 2, workload.visitors.http.acked >= before + 10]}
  - id: stop
    workload: {stop: visitors}
    expect:
      - failed >= 10 and requests == acked + failed and verdict == 'pass'
      - answers['release 1'] == acked and paths.http.rejected_by.connect > 0
      - paths.http.gap_closed
