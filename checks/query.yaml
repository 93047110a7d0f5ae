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
      ru: "порядок строк: любой (`any`), по `ORDER BY` образца (`sorted`) или как в образце (`same`)"
      en: "the order of the rows: `any`, `sorted` as by the model's `ORDER BY`, or the `same` as the model's"
    default: ""
  sorted_by:
    about:
      ru: имена или номера столбцов образца, которые задают порядок; строки с равными значениями в них могут идти в любом порядке
      en: the names or numbers of the model's columns that determine the order; rows that tie in them can have any order
    default: []
  columns:
    about:
      ru: "порядок столбцов: любой (`any`) или как в образце (`same`)"
      en: "the order of the columns: `any`, or the `same` as the model's"
    default: ""
  further_columns:
    about:
      ru: "столбцы, которых нет в образце: разрешены (`allowed`) или запрещены (`forbidden`)"
      en: "columns that the model lacks: `allowed` or `forbidden`"
    default: ""
  joined_cells:
    about:
      ru: "значения, иначе объединённые в ячейки, например имя и фамилия: разрешены (`allowed`) или запрещены (`forbidden`)"
      en: "values that are joined into cells in another way, such as a first and a last name: `allowed` or `forbidden`"
    default: ""
  rounding:
    about:
      ru: "другое округление чисел: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "numbers that are rounded to other digits: `allowed` or `forbidden`"
    default: ""
  letter_case:
    about:
      ru: "текст в другом регистре: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "texts in another letter case: `allowed` or `forbidden`"
    default: ""
  further_rows:
    about:
      ru: "отсортированные строки после тех, что оставляет `LIMIT` образца: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "sorted rows that go on after those of the model's `LIMIT`: `allowed` or `forbidden`"
    default: ""
  rows_for_count:
    about:
      ru: "сами строки там, где образец их считает: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "the rows themselves, where the model counts them: `allowed` or `forbidden`"
    default: ""
  null_rows:
    about:
      ru: "лишние или пропущенные строки с NULL: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "rows with NULL that are added or left out: `allowed` or `forbidden`"
    default: ""
  missing_columns:
    about:
      ru: "не хватает части столбцов образца: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "some of the model's columns are missing: `allowed` or `forbidden`"
    default: ""
  other_columns:
    about:
      ru: "другие столбцы вместо части столбцов образца, например номер вместо названия: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "other columns in place of some of the model's, such as an id for a name: `allowed` or `forbidden`"
    default: ""
  several_queries:
    about:
      ru: "столбцы образца разнесены по нескольким запросам: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "the model's columns are spread over several queries: `allowed` or `forbidden`"
    default: ""
  fewer_rows:
    about:
      ru: "только первые из отсортированных строк образца: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "only the first of the model's sorted rows: `allowed` or `forbidden`"
    default: ""
  duplicates:
    about:
      ru: "строки повторяются чаще или реже, чем в образце: разрешено (`allowed`) или запрещено (`forbidden`)"
      en: "rows that are repeated more or less often than in the model: `allowed` or `forbidden`"
    default: ""
  other_results:
    about:
      ru: "другой результат запроса, в котором labrun не нашёл ошибки: решает преподаватель (`open`) или это ошибка (`forbidden`)"
      en: "another result, of a query in which labrun finds no mistake: `open` for the instructor, or `forbidden`"
    default: ""
  other_data:
    about:
      ru: "расхождение с образцом на других данных: показать преподавателю (`review`), считать ошибкой (`count`) или не искать (`skip`)"
      en: "a difference from the model on other data: `review` shows it to the instructor, `count` fails the check, and `skip` looks for none"
    default: ""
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
        joined_cells: "{{ params.joined_cells }}"
        rounding: "{{ params.rounding }}"
        letter_case: "{{ params.letter_case }}"
        further_rows: "{{ params.further_rows }}"
        rows_for_count: "{{ params.rows_for_count }}"
        null_rows: "{{ params.null_rows }}"
        missing_columns: "{{ params.missing_columns }}"
        other_columns: "{{ params.other_columns }}"
        several_queries: "{{ params.several_queries }}"
        fewer_rows: "{{ params.fewer_rows }}"
        duplicates: "{{ params.duplicates }}"
        other_results: "{{ params.other_results }}"
        other_data: "{{ params.other_data }}"
    within: 3m
