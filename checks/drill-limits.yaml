# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: drill-limits
title:
  ru: Цена сбоя не выше предела
  en: The cost of the fault is within its limit
proves:
  ru: Измеренное значение не превышает заданного предела.
  en: The measured value does not exceed the given limit.
params:
  what:
    about:
      ru: "`outage` (простой в мс) или `lost` (потерянные записи)"
      en: "`outage` (in ms) or `lost` (writes)"
  measured:
    about:
      ru: значение, которое измерила проверка `drill-fault`
      en: the value that the check `drill-fault` measured
  limit:
    about:
      ru: наибольшее допустимое значение
      en: the greatest acceptable value

steps:
  - id: outage
    when: params.what == 'outage'
    title:
      ru: "Простой не дольше {{ params.limit }} мс"
      en: "No outage is longer than {{ params.limit }} ms"
    cluster: {}
    expect:
      - holds: params.measured <= params.limit
        ru: простой не дольше допустимого
        en: the outage is within the limit
        now: none
    hint:
      ru: "запись была недоступна {{ params.measured }} мс, а допустимо {{ params.limit }} мс"
      en: "writes were unavailable for {{ params.measured }} ms, and the limit is {{ params.limit }} ms"

  - id: lost
    when: params.what == 'lost'
    title:
      ru: "Потерянных записей не больше {{ params.limit }}"
      en: "At most {{ params.limit }} writes are lost"
    cluster: {}
    expect:
      - holds: params.measured <= params.limit
        ru: потерянных записей не больше допустимого
        en: the number of lost writes is within the limit
        now: none
    hint:
      ru: "потеряно подтверждённых записей: {{ params.measured }}, а допустимо {{ params.limit }}"
      en: "acknowledged writes that were lost: {{ params.measured }}, and the limit is {{ params.limit }}"
