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
      ru: "`outage` (простой в мс), `lost` (потерянные записи) или `resumed` (возобновилась ли запись во время сбоя)"
      en: "`outage` (in ms), `lost` (writes) or `resumed` (whether writes resumed during the fault)"
  measured:
    about:
      ru: значение, которое измерила проверка `drill-fault`
      en: the value that the check `drill-fault` measured
  limit:
    about:
      ru: наибольшее допустимое значение
      en: the greatest acceptable value
  fault:
    about:
      ru: сбой, который измеряли
      en: the fault that was measured
    default: ""
  synchronous:
    about:
      ru: был ли включён `synchronous_mode`
      en: whether `synchronous_mode` was on
    default: false

steps:
  - id: resumed
    when: params.what == 'resumed'
    title:
      ru: Запись возобновилась без помощи
      en: Writes have resumed without help
    cluster: {}
    expect:
      - holds: params.measured
        ru: во время сбоя запись возобновляется на всех путях
        en: writes resume on every path during the fault
        now: none
    hint:
      ru: >-
        простой длился, пока labrun не отменил сбой;
        {{ 'агент должен сам замечать зависший PostgreSQL, а Patroni этого не делает' if params.fault == 'hang' else 'уменьшите `primary_start_timeout`' }}
        (принять этот риск: `--tolerate {{ params.fault }}`)
      en: >-
        the outage lasted until labrun undid the fault;
        {{ 'the agent has to notice a hung PostgreSQL by itself, which Patroni does not' if params.fault == 'hang' else 'lower `primary_start_timeout`' }}
        (to accept this risk: `--tolerate {{ params.fault }}`)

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
      ru: >-
        потеряно подтверждённых записей: {{ params.measured }}, а допустимо {{ params.limit }}; задайте
        `{{ 'synchronous_commit: on' if params.synchronous else 'synchronous_mode: true' }}`
        (принять этот риск: `--max-lost {{ params.measured }}`)
      en: >-
        acknowledged writes that were lost: {{ params.measured }}, and the limit is {{ params.limit }}; set
        `{{ 'synchronous_commit: on' if params.synchronous else 'synchronous_mode: true' }}`
        (to accept this risk: `--max-lost {{ params.measured }}`)
