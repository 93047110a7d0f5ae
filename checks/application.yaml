# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: application
title:
  ru: Приложение переживает смену лидера
  en: The application survives a failover
proves:
  ru: >-
    После каждого сбоя из таблицы приложение само возобновило запись{% if params.max_outage is not none %} не позже чем через
    {{ params.max_outage }}{% endif %}{% if 'ends' not in (params.tolerate or []) %} и ни разу не завершилось{% endif %}.
    {%- if 'writes-twice' not in (params.tolerate or []) %} Ни одну запись оно не сохранило дважды.{% endif %}
    {%- if params.max_lost_writes %} Кластер потерял не больше {{ params.max_lost_writes }} из подтверждённых им записей.
    {%- else %} Сохранена каждая запись, которую оно подтвердило.{% endif %}
    {%- if params.never %} Запросы из `never` не вернули строк.{% endif %}
  en: >-
    After each fault in the table, the application wrote again by itself{% if params.max_outage is not none %} within
    {{ params.max_outage }}{% endif %}{% if 'ends' not in (params.tolerate or []) %}, and it never ended{% endif %}.
    {%- if 'writes-twice' not in (params.tolerate or []) %} It stored no write twice.{% endif %}
    {%- if params.max_lost_writes %} The cluster lost at most {{ params.max_lost_writes }} of the writes that it acknowledged.
    {%- else %} Every write that it acknowledged is stored.{% endif %}
    {%- if params.never %} The queries of `never` returned no row.{% endif %}
text:
  ru: >-
    Отправлять приложению запросы, пока база данных меняет лидера или прерывает транзакции, и сравнить его ответы с сохранёнными строками.
  en: >-
    Send requests to the application while its database changes the leader or interrupts transactions, and compare its answers with the
    stored rows.
assumes:
  - holds: not topology.paused
    ru: кластер не на паузе
    en: the cluster is not paused
  - holds: topology.candidates > 0
    ru: хотя бы одна реплика может стать лидером
    en: at least one standby can take over
params:
  write:
    about:
      ru: "запрос, который сохраняет число `id`: параметры шага `http` или `on` и `argv` команды; без него проверку нельзя пройти"
      en: "the request that stores the number `id`: the options of an `http` step, or `on` and `argv` of a command; without it, the check cannot pass"
    per_write: true
    default: "{{ none }}"
  stored:
    about:
      ru: SQL-запрос, первый столбец которого — сохранённые числа; без него проверку нельзя пройти
      en: the query whose first column has the stored ids; without it, the check cannot pass
    default: "{{ none }}"
  never:
    about:
      ru: SQL-запросы с именами, которые после каждого сбоя не должны возвращать строк
      en: queries by their names, which must return no row after each fault
    default: "{{ none }}"
  database:
    about:
      ru: база данных для этих запросов
      en: the database of these queries
    default: "{{ none }}"
  probe:
    about:
      ru: второй запрос, который выполняется, только пока работает, например, LISTEN или блокировка
      en: a second request, which succeeds only while a function such as LISTEN or a lock works
    per_write: true
    default: "{{ none }}"
  faults:
    about:
      ru: "список из `switchover`, `partition`, `mid-transaction`, `commit-kept` и `commit-lost`; по умолчанию все"
      en: "any of `switchover`, `partition`, `mid-transaction`, `commit-kept` and `commit-lost`; by default, all"
    default: "{{ none }}"
  repeat:
    about:
      ru: сколько раз повторить все сбои без перезапуска приложения; по умолчанию один
      en: how often all faults are tried, without a restart of the application; by default, once
    default: "{{ none }}"
  tolerate:
    about:
      ru: "допустимые находки: список из `ends`, `loses-lock`, `stops-listening`, `writes-twice` и `rejects-stored-write`"
      en: "the findings that are accepted: any of `ends`, `loses-lock`, `stops-listening`, `writes-twice` and `rejects-stored-write`"
    default: "{{ none }}"
  max_outage:
    about:
      ru: за какое время после сбоя приложение должно вернуться; по умолчанию за 30 с после кластера
      en: the time after a fault within which the application must be back; by default, 30 s after the cluster
    default: "{{ none }}"
  max_lost_writes:
    about:
      ru: сколько подтверждённых приложением записей асинхронный кластер может потерять при разрыве сети; по умолчанию ни одной
      en: how many of the application's acknowledged writes an asynchronous cluster may lose in a partition; by default, none
    default: "{{ none }}"

steps:
  - id: faults
    title:
      ru: Сбои по очереди, пока приложение получает запросы
      en: One fault after another, while the application gets requests
    application:
      write: "{{ params.write }}"
      stored: "{{ params.stored }}"
      never: "{{ params.never }}"
      database: "{{ params.database }}"
      probe: "{{ params.probe }}"
      faults: "{{ params.faults }}"
      repeat: "{{ params.repeat }}"
      tolerate: "{{ params.tolerate }}"
      max_outage: "{{ params.max_outage }}"
      max_lost_writes: "{{ params.max_lost_writes }}"
