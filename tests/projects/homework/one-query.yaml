lab: labrun/v1
name: lab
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
      # The model's rows stay in labrun. The database has no answer that a student's file could read or change.
      - sql: &model
          on: db
          run: SELECT city, sum(amount) FROM orders WHERE is_paid GROUP BY city ORDER BY 2 DESC
        capture: {wanted: rows}
      - sql: &solution {on: db, file: solution.sql, user: student, once: true}
        within: 5s
        expect: [rows | sort == wanted | sort]   # in any order
  - id: other-data
    title: It is also right for other data
    needs: [result]
    steps:
      # With so many cities, the order cannot be right by chance.
      - sql: {on: db, run: "INSERT INTO orders SELECT n, '{{ run.random }}' || n, 100 + n * 7 % 13, true FROM generate_series(5, 16) n"}
      - sql: *model
        capture: {wanted: rows}
      - sql: *solution
        within: 5s
        expect: [rows == wanted]                 # in the model's order
        hint: The query must compute its result from the table, and put the largest sum first
