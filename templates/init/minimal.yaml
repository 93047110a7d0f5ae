lab: labrun/v1
name: minimal
title: First steps
goal: Create a table, and see that its primary key rejects a duplicate.
lang: en                                # without it, reports are in Russian and English
topology:
  defaults: {postgres: {agent: none}}   # plain PostgreSQL, without failover
  nodes:
    db: {kind: postgres}
parts:
  - id: table
    title: A table
    proves: The table stores each book only once.
    points: 2
    steps:
      - sql: {on: db, run: "DROP TABLE IF EXISTS books; CREATE TABLE books (id int PRIMARY KEY)"}
      - sql: {on: db, run: INSERT INTO books VALUES (1)}
      - sql: {on: db, run: INSERT INTO books VALUES (1), expect_error: "23505"}
      - sql: {on: db, run: SELECT count(*) FROM books}
        expect: [first == 1]            # the first column of the first row
