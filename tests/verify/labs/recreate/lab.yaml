lab: labrun/v1
name: recreate
title: A replaced container
topology:
  nodes:
    db: {kind: postgres, agent: none}
parts:
  - id: recreate
    title: The rows outlive the container, and its other files do not
    steps:
      - sql: {on: db, run: "CREATE TABLE notes AS SELECT 7 AS n"}
      - exec: {on: db, argv: [touch, /tmp/note]}
      - fault: {do: recreate, on: db}
      - {sql: {on: db, run: SELECT n FROM notes}, within: 60s, expect: [first == 7]}
      - {exec: {on: db, argv: [test, -e, /tmp/note]}, expect: [code == 1]}
      - exec: {on: db, argv: [touch, /tmp/note]}
      - fault: {do: recreate, on: all}
      - {sql: {on: db, run: SELECT n FROM notes}, within: 60s, expect: [first == 7]}
      - {exec: {on: db, argv: [test, -e, /tmp/note]}, expect: [code == 1]}
