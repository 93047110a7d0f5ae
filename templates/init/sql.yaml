lab: labrun/v1
name: sql
title: The sales of each city
# The task: list each city with the sum of its paid orders, the largest sum first.
submission:
  files: [solution.sql]   # all that students hand in
  project: project        # the lab's folder with the rest
topology:
  defaults: {postgres: {agent: none}}
  nodes:
    db: {kind: postgres}
parts:
  - id: result
    title: The query returns the right rows
    steps:
      - sql: &solution {on: db, file: solution.sql, user: student, once: true}
        within: 5s
        expect: ["rows == [['Omsk', 70], ['Perm', 50]]"]
  - id: other-data
    title: It is also right for other data
    needs: [result]
    steps:
      - sql: {on: db, run: "INSERT INTO orders VALUES (5, '{{ run.random }}', 60, true), (6, 'Perm', 50, true)"}
      - sql: *solution
        within: 5s
        expect: ["rows == [['Perm', 100], ['Omsk', 70], [run.random, 60]]"]
        hint: The query must compute its result from the table
