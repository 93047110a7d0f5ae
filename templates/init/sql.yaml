lab: labrun/v1
name: sql
title: Queries about orders
submission:
  files: [solution.sql]   # all that students hand in
  project: project        # the lab's folder with the rest
topology:
  defaults: {postgres: {agent: none}}
  nodes:
    db: {kind: postgres}
parts:
  - id: tasks
    title: The queries
    # A task passes if any query in the file has the model's rows. Missing semicolons are accepted.
    # You decide about other forms of these rows, such as rounded numbers, unless a task or the lab's `queries` says what they mean.
    checks:
      - {use: query, id: cities, with: {task: Each city once, model: SELECT DISTINCT city FROM orders}}
      - {use: query, id: range, with: {task: The smallest and the largest amount, columns: any, model: "SELECT min(amount), max(amount) FROM orders"}}
      - use: query
        id: sales
        points: 2
        with:
          task: Each city with the sum of its paid orders, the largest sum first
          model: SELECT city, sum(amount) AS total FROM orders WHERE is_paid GROUP BY city ORDER BY total DESC
          sorted_by: [total]   # cities with the same sum can change places
