# yaml-language-server: $schema=../../schema/lab.schema.json
#
# The finished state of the lab, for compose projects. It uses only SQL and faults, so the images can be any.
lab: labrun/v1
name: streaming-replication

title: {ru: "Лабораторная работа: потоковая репликация", en: "Lab: streaming replication"}
topic: {ru: "Основной сервер и реплика в Docker Compose", en: A primary and a standby in Docker Compose}
goal:
  ru: >-
    Написать проект compose, который сам запускает основной сервер PostgreSQL и его реплику. Реплика должна быть готова заменить
    основной сервер, а после этого сохранять свои данные при перезапуске. Основной сервер должен сохранять данные после отказа
    и после замены своего контейнера, а также иметь настройки, нужные для pg_rewind.
  en: >-
    Write a compose project that starts a PostgreSQL primary and its standby by itself. The standby must be able to replace the
    primary, and must then keep its data when it restarts. The primary must keep its data after a failure and when its container
    is replaced, and have the settings that pg_rewind needs.

topology:
  defaults:
    postgres:
      agent: none
      parameters: {wal_log_hints: "on", wal_keep_size: 128MB}
  nodes:
    pg-a: {kind: postgres}
    pg-b: {kind: postgres, standby_of: pg-a, needs: [pg-a]}

parts:
  - id: standby
    title: {ru: Реплика, en: A standby}
    files: [docker-compose.yml]
    points: 3
    proves:
      ru: Реплика получает WAL основного сервера, показывает новую строку и отвергает запись.
      en: The standby receives the primary's WAL, shows a new row and refuses writes.
    steps:
      - id: roles
        title: {ru: "Один сервер основной, а другой получает WAL", en: "One server is the primary, and the other receives WAL"}
        cluster: {}
        within: 30s
        expect:
          - holds: cluster.members | selectattr('primary') | list | length == 1
            ru: основной сервер ровно один
            en: exactly one server is a primary
            now: cluster.members | selectattr('primary') | map(attribute='node') | list
          - {holds: cluster.replicas | length == 1, ru: реплика получает WAL, en: the standby is streaming, now: none}
        hint:
          ru: реплике нужны файл standby.signal и primary_conninfo; их создаёт pg_basebackup --write-recovery-conf
          en: a standby needs the file standby.signal and primary_conninfo, which pg_basebackup --write-recovery-conf creates
        capture: {old: cluster.leader, new: cluster.replicas | first, old_timeline: cluster.timeline}
      - id: write
        title: {ru: На основном сервере добавлена строка, en: A row is added on the primary}
        sql:
          on: "{{ old }}"
          run: |-
            DROP TABLE IF EXISTS labrun_seats;
            CREATE TABLE labrun_seats (seat int PRIMARY KEY, guest text NOT NULL);
            INSERT INTO labrun_seats VALUES (1, 'Anna')
      - id: read
        title: {ru: Реплика показывает её, en: The standby shows it}
        sql: {on: "{{ new }}", run: "SELECT seat, guest FROM labrun_seats"}
        within: 15s
        expect:
          - {holds: "rows == [[1, 'Anna']]", ru: на реплике есть строка 1 Anna, en: the standby has the row 1 Anna}
      - id: read-only
        title: {ru: Реплика отвергает запись, en: The standby refuses writes}
        sql: {on: "{{ new }}", run: "INSERT INTO labrun_seats VALUES (2, 'Boris')", expect_error: "25006"}

  - id: rewind
    title: {ru: Настройки для pg_rewind, en: The settings for pg_rewind}
    needs: [standby]
    points: 2
    proves:
      ru: Основной сервер записывает в WAL все изменённые страницы и настроен хранить старый WAL. Сам pg_rewind не запускается.
      en: The primary logs all changed pages, and is set to keep old WAL. pg_rewind itself is not run.
    steps:
      - id: pages
        title: {ru: Все изменённые страницы попадают в WAL, en: All changed pages are in the WAL}
        sql:
          on: "{{ checks.standby.old }}"
          run: |-
            SELECT current_setting('wal_log_hints') AS wal_log_hints, current_setting('data_checksums') AS data_checksums,
              current_setting('full_page_writes') AS full_page_writes
        expect:
          - holds: rows[0][0] == 'on' or rows[0][1] == 'on'
            ru: включены wal_log_hints или контрольные суммы
            en: wal_log_hints or data checksums are on
            now: none
          - {holds: "rows[0][2] == 'on'", ru: параметр full_page_writes включён, en: full_page_writes is on}
        credit: 50
        hint:
          ru: "запустите основной сервер с `wal_log_hints=on` и не выключайте `full_page_writes`"
          en: "start the primary with `wal_log_hints=on`, and leave `full_page_writes` on"
      - id: kept
        title: {ru: Старый WAL сохраняется, en: Old WAL is kept}
        sql:
          on: "{{ checks.standby.old }}"
          run: |-
            SELECT name, setting FROM pg_settings
            WHERE name IN ('wal_keep_size', 'wal_keep_segments', 'archive_mode') AND setting NOT IN ('0', 'off')
            UNION ALL SELECT 'slot', slot_name FROM pg_replication_slots WHERE restart_lsn IS NOT NULL
        expect:
          - holds: count > 0
            ru: WAL сохраняют wal_keep_size, слот репликации или архив
            en: wal_keep_size, a replication slot or an archive keeps the WAL
            now: none
        hint:
          ru: "задайте на основном сервере, например, `wal_keep_size=256MB`"
          en: "set, for example, `wal_keep_size=256MB` on the primary"

  - id: promotion
    title: {ru: Переключение вручную, en: Failover by hand}
    needs: [standby]
    points: 2
    proves:
      ru: После отказа основного сервера повышенная реплика имеет его строку и принимает запись на новой линии времени.
      en: After the primary has failed, the promoted standby has its row, and accepts writes on a new timeline.
    steps:
      - id: kill
        title: {ru: Основной сервер убит, en: The primary is killed}
        fault: {do: kill, on: "{{ checks.standby.old }}"}
      - id: promote
        title: {ru: Реплика повышена, en: The standby is promoted}
        sql: {on: "{{ checks.standby.new }}", run: SELECT pg_promote(wait => false) WHERE pg_is_in_recovery()}
        # PostgreSQL before 12 has no such function, which is no mistake of the project.
        require:
          - {holds: sqlstate is none, ru: сервер выполняет pg_promote(), en: the server runs pg_promote(), now: error}
      - id: promoted
        title: {ru: "Теперь основной сервер — она", en: It is the primary now}
        cluster: {}
        within: 60s
        expect:
          - {holds: cluster.leader == checks.standby.new, ru: бывшая реплика стала основным сервером, en: the former standby is the primary}
          - {holds: cluster.timeline > checks.standby.old_timeline, ru: линия времени сменилась, en: the timeline has changed}
      - id: write
        title: {ru: Она продаёт место 2, en: It sells seat 2}
        sql:
          on: "{{ checks.standby.new }}"
          # In a synchronous pair, it would wait for the killed server.
          run: |-
            SET synchronous_commit = local;
            INSERT INTO labrun_seats VALUES (2, 'Emma');
            SELECT seat, guest FROM labrun_seats ORDER BY seat
        expect:
          - {holds: "rows == [[1, 'Anna'], [2, 'Emma']]", ru: в таблице строки 1 Anna и 2 Emma, en: the table has the rows 1 Anna and 2 Emma}

  - id: return
    title: {ru: Старый сервер возвращается, en: The old primary returns}
    needs: [promotion]
    points: 2
    proves:
      ru: Убитый сервер снова запускается, и записанная до отказа строка сохранилась.
      en: The killed server starts again, and still has the row from before its failure.
    steps:
      - id: boot
        title: {ru: Старый узел запущен, en: The old node is started}
        fault: {do: start, on: "{{ checks.standby.old }}"}
      - id: rows
        title: {ru: Его данные сохранились, en: It has kept its data}
        sql: {on: "{{ checks.standby.old }}", run: "SELECT seat, guest FROM labrun_seats WHERE seat = 1"}
        within: 60s
        expect:
          - {holds: "rows == [[1, 'Anna']]", ru: в таблице есть строка 1 Anna, en: the table has the row 1 Anna}
        credit: 50
        hint:
          ru: контейнер должен создавать данные только при первом запуске
          en: a container must create its data only at its first start
      # Even a container without a volume keeps its files when it is killed.
      - id: replace
        title: {ru: Его контейнер заменён, en: Its container is replaced}
        when: nodes[checks.standby.old].can_recreate
        fault: {do: recreate, on: "{{ checks.standby.old }}"}
      - id: ready
        title: {ru: Новый контейнер отвечает, en: The new container answers}
        when: nodes[checks.standby.old].can_recreate
        sql: {on: "{{ checks.standby.old }}", run: SELECT 1}
        within: 60s
      - id: volume
        title: {ru: Данные по-прежнему на месте, en: The data is still there}
        when: nodes[checks.standby.old].can_recreate
        sql: {on: "{{ checks.standby.old }}", run: "SELECT seat, guest FROM labrun_seats WHERE seat = 1"}
        expect:
          - {holds: "rows == [[1, 'Anna']]", ru: в таблице есть строка 1 Anna, en: the table has the row 1 Anna}
        proves:
          ru: Эта строка сохраняется и после замены контейнера.
          en: That row is also there after the container has been replaced.
        hint:
          ru: >-
            данные пропали при замене контейнера, значит, им нужен именованный том. В образе `postgres` его путь — именно
            `/var/lib/postgresql/data`, а начиная с версии 18 — `/var/lib/postgresql`
          en: >-
            the data was lost when the container was replaced, so it needs a named volume. In the image `postgres`, its path is
            exactly `/var/lib/postgresql/data`, or `/var/lib/postgresql` from version 18

  # This comes last, because a standby's script may wait for the primary at every start.
  - id: restart
    title: {ru: Бывшая реплика перезапускается, en: The former standby restarts}
    needs: [promotion]
    points: 1
    proves:
      ru: Повышенная реплика снова запускается, и строка, которая есть только у неё, сохранилась.
      en: The promoted standby starts again, and still has the row that only it has accepted.
    steps:
      - id: restart
        title: {ru: Бывшая реплика перезапущена, en: The former standby is restarted}
        fault: {do: restart, on: "{{ checks.standby.new }}"}
        hint: &copy-once
          ru: "запускайте pg_basebackup, только если в папке данных ещё нет файла `PG_VERSION`"
          en: "run pg_basebackup only if the data directory has no file `PG_VERSION` yet"
      - id: ready
        title: {ru: Она отвечает, en: It answers}
        sql: {on: "{{ checks.standby.new }}", run: SELECT 1}
        within: 60s
        hint: *copy-once
      - id: rows
        title: {ru: Её данные сохранились, en: It has kept its data}
        sql: {on: "{{ checks.standby.new }}", run: "SELECT seat, guest FROM labrun_seats ORDER BY seat"}
        expect:
          - {holds: "rows == [[1, 'Anna'], [2, 'Emma']]", ru: в таблице строки 1 Anna и 2 Emma, en: the table has the rows 1 Anna and 2 Emma}
        hint: *copy-once
