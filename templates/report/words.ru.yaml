verdicts:
  pass: пройдено
  fail: не пройдено
  inconclusive: не определено
  skipped: пропущено
  infra_error: сбой инфраструктуры
roles:
  leader: лидер
  sync_standby: синхронная реплика
  quorum_standby: кворумная реплика
  replica: реплика
  standby_leader: лидер резервного кластера
  primary: пишущий узел без ключа лидера
  down: остановлен
  unknown: роль неизвестна
  running: работает
  frozen: заморожен
  failing: не запускается
services:
  zookeeper: ZooKeeper
  etcd: etcd
  postgres: PostgreSQL с агентом
  named_agent: PostgreSQL и {}
  haproxy: HAProxy
  pgbouncer: PgBouncer
phases:
  fault: обычная пауза между записями
  detected: ожидание остановки лидера
  lock_free: ожидание освобождения ключа
  lock_taken: ожидание выборов
  promoted: ожидание повышения реплики
  role_taken: ожидание передачи роли
  proxy_up: ожидание проверок HAProxy
  first_ack: ожидание успешной записи
  unacknowledged: запись так и не возобновилась
  first_success: ожидание успешного запроса
  no_success: успешных запросов больше не было
  waiting: ещё продолжается
  recovered: лидер снова принимает записи
paths:
  entry: "через {}"
  proxy: через HAProxy
  proxies: через все HAProxy по очереди (вместо виртуального адреса)
  clients: через точки входа клиентов
  pooler: через PgBouncer
  direct: напрямую
  commands: через команды клиента
  http: HTTP-запросы
faults:
  stop: остановка
  kill: SIGKILL
  start: запуск
  restart: перезапуск
  recreate: новый контейнер
  crash: SIGKILL postmaster
  hang: SIGSTOP PostgreSQL
  freeze: SIGSTOP агенту
  pause: SIGSTOP всему узлу
  isolate: изоляция
  cut: обрыв связи
  slow: медленная связь
  heal: отмена
  switchover: switchover
  reinitialize: reinitialize
  configure: новые настройки
page:
  report: Отчёт
  topic: Тема
  contents: Содержание
  goal: Цель работы
  outcome: Итог
  assumptions: Допущения и ограничения
  one_computer: Все хосты моделировались на одном компьютере, без задержек настоящей сети.
  losses: Потери по отдельности
  outcome_parts: "частей пройдено:"
  of: из
  points: баллов
  part: Часть
  verdict: Результат
  points_column: Баллы
  proved: Что доказано
  proved_or_not: Что доказано или почему не доказано
  numbers: Главное в числах
  figure: Показатель
  value: Значение
  facts_column: Факты
  ready: От начала развёртывания до готовности кластера
  outage: Перерыв в записи
  pause: Самая долгая пауза между записями
  resolution: "Разрешение: время между двумя записями"
  resolution_value: "{}, самое большее {}"
  http_gap: Самое долгое время без успешного HTTP-запроса
  http_failed: Неудачные HTTP-запросы
  http_picture: Простой по фазам
  http_picture_gap: нет успешных запросов {}
  more_than: больше
  lost: Потеряно подтверждённых записей
  topology: Топология
  topology_roles: На схеме показаны исходные роли узлов.
  node: Узел
  runs: Что работает
  member: Имя в кластере
  address: Адрес
  ports: Порты
  published: Порты хоста
  role_change: "Роль: в начале → в конце"
  versions: Версии
  lanes: Роли узлов в ходе испытания
  lanes_note: >-
    Имя узла не говорит о его роли: роль меняется, имя остаётся. Каждая дорожка — узел, цвет — его роль, TL — линия
    времени (timeline) PostgreSQL; пунктиром отмечены сбои.
  intended: Что должно было получиться
  not_reached: Эта часть не выполнялась.
  files: Файлы
  proves: Доказано
  should_prove: Не доказано
  incomplete: >-
    В записи испытания нет части фактов этой проверки. Результат записан, но утверждения, основанные на этих фактах,
    опущены.
  stopped_at: "Где проверка остановилась"
  step_not_passed: "Не пройден шаг:"
  collected: "Что собрано для разбора:"
  commands: Команды
  by_hand_preparation: >-
    Чтобы повторить работу вручную, запустите bash и вставьте этот блок. Затем по порядку вставляйте в ту же оболочку блоки
    всех проверок. Строка, которая начинается с «until», ждёт выполнения условия; Ctrl-C прерывает ожидание.
  by_hand: "То же вручную, на проекте docker compose:"
  by_hand_clean_up: "В конце удалите всё, что запустили:"
  with_labrun: То же через labrun
  with_labrun_note: Этим командам нужно развёртывание из этого прогона. Если его уже нет, новое создаст `labrun deploy` с той же лабораторной.
  as_text: То же текстом
  steps: Шаги проверок
  step: Шаг
  took: Длился
  deadline: Срок
  deadline_derivation: откуда срок
  fact: Факт
  fact_missing: в записи испытания нет
  questions: Ответы на контрольные вопросы
  not_written: Этот текст не удалось составить.
  answer_correct: верно
  answer_wrong: неверно
  answer_missing: нет ответа
  answer_by_hand: оценит преподаватель
  no_answer: На этот вопрос у лабораторной нет шаблона ответа на русском языке.
  no_answer_facts: В этом испытании нет фактов для ответа.
  appendix: Приложение. Доказательства
  appendix_note: >-
    Каждое утверждение отчёта об испытании основано на фактах, перечисленных здесь. Время считается от начала испытания. Вывод
    каждого факта есть и в папке facts; суммы проверяет команда sha256sum -c SHA256SUMS.
  record: Испытание
  run: Испытание
  started: Начало
  lasted: Длительность
  deployment: Развёртывание
  backend: Где работают узлы
  backend_local: процессы на одном компьютере
  backend_docker: контейнеры, которые запустил labrun
  backend_attached: отдельно запущенный кластер
  lab_file: Файл лабораторной, SHA-256
  settings: настройки
  settings_heading: Настройки, от которых зависит время
  setting: Настройка
  not_read: из кластера не прочитаны; сроки рассчитаны по предполагаемым значениям
  not_measured: не измерено
  service_down: не отвечает
  service_roles_note: >-
    Каждый сервис он опрашивает командой из лабораторной: с паузами 0,2 с в проверках со сбоями или нагрузкой и 0,5 с в остальное время.
    «Не отвечает» значит, что сервис не работает или недоступен. Если команда не выполнилась по другой причине, роль неизвестна.
  roles_heading: Роли узлов во времени
  roles_note: >-
    Указано время, когда labrun увидел изменение. Узлы и DCS он опрашивает по отдельности, поэтому роль, которая длится
    доли секунды, может объясняться запоздавшим ответом.
  role: Роль
  timeline: Линия времени
  time: Время
  project_heading: Файлы проекта
  project_note: "Весь проект лежит рядом с отчётом, в папке project, и запускается без labrun:"
  project_secrets: Секреты в нём заменены на hidden-by-labrun. Проект с секретами записывает labrun export compose.
  file: Файл
  bytes: Байт
  facts_heading: Факты
  source: Источник
  output_cut: байт не показано; весь вывод — в папке facts рядом с run.json
  empty_output: (ничего не выведено)
  ran_local: Узлы работали как процессы на одном компьютере, без собственных контейнеров.
  ran_docker: Узлы работали в контейнерах, которые запустил labrun.
  ran_attached: Проверки выполнила программа labrun на уже работавшем кластере.
  ran_own_project: Узлы работали в контейнерах Docker Compose. Проверки и команды, показанные в терминалах, выполнила программа labrun.
  added_statistics: в проекте нет страницы статистики, её добавил labrun
  ran_labrun_agent: Серверами PostgreSQL управлял labrun-agent, который заменяет Patroni и читает те же настройки.
  ran_patroni: Серверами PostgreSQL управлял Patroni.
  ran_no_agent: PostgreSQL работал без агента.
  nodes_in_project: В проекте узлы называются иначе
  ran_both_agents: На одних узлах сервером PostgreSQL управлял Patroni, на других — labrun-agent.
  files_not_used: Файлы ниже предназначены для Docker Compose; в этом испытании контейнеры не собирались и не запускались.
  files_of_services: Файлы ниже показаны такими, какие они в контейнерах. В этом испытании работали локальные процессы со своими адресами и путями.
  answers_without_docker: Всё, что в ответах сказано о Docker, следует из файлов проекта; контейнеры не запускались.
  dockerfile_not_used: Этот Dockerfile не собирался. В контейнерах работал образ самого labrun, с labrun-agent вместо Patroni.
  answers_with_other_image: Ответы описывают файлы проекта. Опыты проведены на образе самого labrun, с labrun-agent.
  author: Автор
  group: Группа
  instructor: Преподаватель
  date: Дата
  environment: Стенд
  task: Задание
  start_command: Проект собирается и запускается командой
  observations: Результаты
  conclusion: Вывод
  evidence: Доказательства
  evidence_link: Метки вида F1 ведут к
  evidence_note: Факты, на которых основаны утверждения отчёта. Время считается от начала испытания.
  output_cut_short: байт не показано
  picture_number: Рисунок
  observed: наблюдение labrun
  observations_note: Терминалы показывают настоящий вывод команд, а таблицы и выдержки без командной строки — наблюдения самой программы labrun.
  agent: агент
  not_run: "Не выполнялись части:"
  mistakes: "Ошибки в файлах проекта:"
  remedy: "Как исправить:"
  differences: Отличия от файла
  no_differences: Совпадает с файлом
  whole_file: весь файл
  check_not_run: Ответа нет, потому что проверка «{}» не выполнялась.
  check_not_passed: Ответа нет, потому что проверка «{}» не пройдена.
  state: Состояние
  entry_point: Точка входа
  host_named: хост {}
  zone_named: зона {}
  server: Сервер
  close: Закрыть
  by_hand_title: Как повторить работу вручную
  evidence_name: приложению
  source_data: Исходные данные
  server_check: Проверка состояния
  log_of: журнал
  all_passed: Все проверки пройдены.
  not_all_passed: Пройдены не все проверки.
  ran_in_compose: Узлы работали в контейнерах Docker Compose.
  record_label: испытание
  this_file: Этот файл
  differs_from: отличается от
  is_same_as: совпадает с
  hidden_value: скрыто
  start_heading: Запуск
  services_after_start: Сервисы сразу после запуска
  store_log: "Запуск {} · журнал {}"
  source_edit: правка
  source_cluster: кластер
  source_status: состояние
  source_exec: команда
  source_log: журнал
  source_fault: сбой
  source_experiment: опыт
  source_workload: нагрузка
  drill: "Учения по отказам"
  drill_file: "План учений, SHA-256"
  drill_cluster: "Кластер перед учениями"
  drill_fault: "Сбой"
  drill_table: "Время в таблице — самый долгий промежуток без подтверждённой записи. Каждый сбой вызывался один раз. В общее число потерянных записей входят и записи клиентов, которые пишут только на один узел."
  drill_phases: "На что ушло время"
  drill_phases_note: "Фазы самого долгого простоя при каждом сбое. Каждая названа по тому, чего ждали клиенты."
  drill_after: "Что изменилось после учений"
  drill_not_restored: "Кластер не вернулся в исходное состояние. Отличия перечислены ниже."
  drill_needs_action: "Нужно вмешаться:"
  drill_not_compared: "Кластер не сравнивался с исходным состоянием."
  drill_compared: "Других отличий в ролях, настройках, слотах репликации и их потребителях labrun не увидел."
  drill_same: "Отличий в ролях, настройках, слотах репликации и их потребителях labrun не увидел."
  drill_risks: "Риски"
  drill_no_risks: "В настройках, которые labrun смог прочитать, известных ему рисков нет."
  drill_unknown: "labrun не смог выяснить:"
  drill_version: "Версия"
  drill_tags: "Теги"
  drill_entry: "Точка входа"
  drill_config: "Настройки кластера, на которых основан отчёт:"
  drill_over_rest: "labrun не читал хранилище. Изменения ключа лидера он видел через REST API, где они могут появляться с опозданием. Это влияет на фазы, но не на длительность простоя."
without_agents:
  primary: один из нескольких основных
  postgres: PostgreSQL
  roles_note: >-
    Указано время, когда labrun увидел изменение. Каждый сервер он опрашивает по SQL: лидер — единственный, который не находится
    в режиме восстановления. Сервер, который не отвечает или ещё не имеет данных, показан как остановленный.
terms:
  "observations, at most": набл. с промежутками до
  с apart: с
  copy or rewind: копия или pg_rewind
  start: запуск
  copy: копия
  fixed: задан
  assumed: значения предположены
without_postgres:
  lanes_note: Роль узла меняется, а имя остаётся. Каждая дорожка — узел, цвет — его роль; пунктиром отмечены сбои.
  roles_note: Указано время, когда labrun увидел изменение.
  ready: От начала развёртывания до готовности всех узлов
  backend_attached: отдельно запущенный проект
  ran_attached: Проверки выполнила программа labrun на уже работавших узлах.
  whole_cluster: все узлы
picture:
  topology: Схема стенда
  client: клиент
  sessions: сеансы SQL
  health_check: только проверка состояния
  replication: репликация
  dcs: связь с {}
  needs: зависит от
  member: "{}"
  lanes: Роли узлов во времени
  outage: Перерыв в записи по фазам
  gap: нет подтверждений {}
  budget: "по настройкам до {}"
  bound_ttl: ttl {}
  bound_proxy: rise {} × inter {} = {}
  more_lines: "… и ещё строк: {}"
  terminal: "Терминал: {}"
  whole_cluster: весь кластер
  workload: "нагрузка {}"
  rate: "запись · {}"
  peak: "до {}/с"
