# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: query
title:
  ru: "{{ params.task or 'Запрос возвращает нужные строки' }}"
  en: "{{ params.task or 'A query returns the right rows' }}"
proves:
  ru: Один из запросов в файле {{ params.file }} возвращает те же строки, что и образец.
  en: One of the queries in {{ params.file }} returns the same rows as the model.
params:
  model:
    about:
      ru: запрос преподавателя
      en: the instructor's query
  task:
    about:
      ru: название задачи для студента
      en: the task's title for the student
    default: ""
  order:
    about:
      ru: "порядок строк: любой (`any`) или как в образце (`same`)"
      en: "the order of the rows: `any`, or the `same` as the model's"
    default: any
  sorted_by:
    about:
      ru: имена или номера столбцов образца, которые задают порядок; строки с равными значениями в них могут идти в любом порядке
      en: the names or numbers of the model's columns that determine the order; rows that tie in them can have any order
    default: []
  columns:
    about:
      ru: "порядок столбцов: любой (`any`) или как в образце (`same`)"
      en: "the order of the columns: `any`, or the `same` as the model's"
    default: same
  further_columns:
    about:
      ru: "столбцы, которых нет в образце: разрешены (`allowed`) или запрещены (`forbidden`)"
      en: "columns that the model lacks: `allowed` or `forbidden`"
    default: forbidden
  other_data:
    about:
      ru: "расхождение с образцом на других данных: показать преподавателю (`review`), считать ошибкой (`count`) или не искать (`skip`)"
      en: "a difference from the model on other data: `review` shows it to the instructor, `count` fails the check, and `skip` looks for none"
    default: review
  file:
    about:
      ru: файл студента
      en: the student's file
    default: solution.sql
  node:
    about:
      ru: узел с базой
      en: the node with the database
    default: db
  database:
    about:
      ru: имя базы
      en: the name of the database
    default: postgres
  user:
    about:
      ru: роль, которая выполняет файл
      en: the role that runs the file
    default: student

steps:
  - id: rows
    title:
      ru: Строки совпадают с образцом
      en: The rows are those of the model
    sql:
      on: "{{ params.node }}"
      file: "{{ params.file }}"
      database: "{{ params.database }}"
      user: "{{ params.user }}"
      once: true
      allow_missing_semicolons: true
      allow_text: true
      model:
        run: "{{ params.model }}"
        order: "{{ params.order }}"
        sorted_by: "{{ params.sorted_by | join(',') }}"
        columns: "{{ params.columns }}"
        further_columns: "{{ params.further_columns }}"
        other_data: "{{ params.other_data }}"
    within: 20s
