# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: survival
title:
  ru: Какие потери переживает кластер
  en: Which losses the cluster survives
proves:
  ru: >-
    {% if params.tolerate %}Лабораторная допускает остановку записи после потери {{ params.tolerate | join(', ') }}.
    Никакая другая потеря из таблицы запись не остановила.{% else %}Запись продолжалась после каждой потери из таблицы.{% endif %}
    Два узла ни разу не подтверждали запись одновременно.
    {%- if params.max_outage is not none %} Перерыв в записи не превысил {{ params.max_outage }}{{ ', кроме допустимых потерь' if params.tolerate else '' }}.{% endif %}
    {%- if not params.max_lost_writes %} Ни одна подтверждённая запись не потеряна.
    {%- else %} Число записей, потерянных при одном сбое, не превысило {{ params.max_lost_writes }}.{% endif %}
  en: >-
    {% if params.tolerate %}The lab allows writes to stop after the loss of {{ params.tolerate | join(' or ') }}.
    No other loss in the table stopped them.{% else %}Writes went on after each loss in the table.{% endif %}
    Two nodes never acknowledged writes at the same time.
    {%- if params.max_outage is not none %} No outage exceeded the target of {{ params.max_outage }}{{ ', apart from the tolerated losses' if params.tolerate else '' }}.{% endif %}
    {%- if not params.max_lost_writes %} No acknowledged write was lost.
    {%- else %} No fault lost more acknowledged writes than the target of {{ params.max_lost_writes }}.{% endif %}
text:
  ru: >-
    Пока клиенты пишут, по очереди отключить {{ 'выбранные хосты или зоны' if params.only else 'каждый хост и каждую заданную зону' }}
    при каждом возможном лидере и выяснить, продолжается ли запись.
  en: >-
    While clients keep writing, lose {{ 'the selected hosts or zones' if params.only else 'each host and any zones' }} in turn,
    under each possible leader, and find out whether writes go on.
assumes:
  - holds: not topology.paused
    ru: кластер не на паузе
    en: the cluster is not paused
params:
  tolerate:
    about:
      ru: хосты и зоны, потеря которых может остановить запись
      en: the hosts and zones whose loss may stop writes
    default: []
  tolerate_reads:
    about:
      ru: хосты и зоны, потеря которых может остановить чтение, но не запись
      en: the hosts and zones whose loss may stop reads, but not writes
    default: []
  only:
    about:
      ru: какие хосты и зоны проверять; если список пуст, все
      en: the hosts and zones to test; all if the list is empty
    default: []
  faults:
    about:
      ru: "как их терять: `kill` завершает процессы, `isolate` отрезает сеть; по умолчанию оба"
      en: "how they are lost: `kill` ends the processes, `isolate` cuts the network; by default, both"
    default: "{{ none }}"
  max_outage:
    about:
      ru: самый долгий допустимый перерыв в записи, например `30s`
      en: the longest allowed time without writes, such as `30s`
    default: "{{ none }}"
  max_lost_writes:
    about:
      ru: сколько подтверждённых записей можно потерять при одном сбое; по умолчанию ни одной
      en: how many acknowledged writes one fault may lose; by default, none
    default: "{{ none }}"
  client_timeout:
    about:
      ru: через какое время ваши клиенты перестают ждать и подключаются снова; без него они ждут ответа или ошибки
      en: the time after which your clients give up and connect again; without it, they wait for an answer or an error
    default: "{{ none }}"
  full_wait:
    about:
      ru: ждать ли в каждом случае весь `ttl`, даже если последствий потери уже не видно
      en: whether each case lasts for at least `ttl`, even if nothing is seen that could still take effect
    default: false

steps:
  - id: losses
    title:
      ru: Потери по очереди, под нагрузкой
      en: One loss after another, under load
    survival:
      tolerate: "{{ params.tolerate }}"
      tolerate_reads: "{{ params.tolerate_reads }}"
      only: "{{ params.only }}"
      faults: "{{ params.faults }}"
      max_outage: "{{ params.max_outage }}"
      max_lost_writes: "{{ params.max_lost_writes }}"
      client_timeout: "{{ params.client_timeout }}"
      full_wait: "{{ params.full_wait }}"
    capture:
      fatal: result.fatal
