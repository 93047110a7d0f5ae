# yaml-language-server: $schema=../schema/check.schema.json
check: labrun/v1
name: drill-clients
title:
  ru: Клиенты следуют за лидером
  en: The clients follow the leader
proves:
  ru: "{{ 'Клиенты прежнего лидера перечислены.' if params.tolerate else 'После восстановления реплики не отклоняли записей клиентов.' }}"
  en: "{{ 'The clients of the former leader are listed.' if params.tolerate else 'After the recovery, no standby refused the writes of a client.' }}"
params:
  before:
    about:
      ru: сеансы, которые проверка `drill-fault` видела до сбоя
      en: the sessions that the check `drill-fault` saw before the fault
  tolerate:
    about:
      ru: допустимы ли отклонённые записи
      en: whether refused writes are accepted
    default: false

steps:
  - id: clients
    when: not params.tolerate
    title: &title
      ru: Вернулись ли клиенты прежнего лидера
      en: Whether the clients of the former leader have returned
    clients: {before: "{{ params.before }}"}

  - id: tolerated
    when: params.tolerate
    title: *title
    clients: {before: "{{ params.before }}", tolerate: true}
