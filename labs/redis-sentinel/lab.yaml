# yaml-language-server: $schema=../../schema/lab.schema.json
#
# Sentinel replaces a Redis master that is killed or cut off. All programs run on the client, and no step assumes which
# server is the master, so the lab also grades students' own compose projects.
lab: labrun/v1
name: redis-sentinel

title:
  ru: "Лабораторная работа: отказоустойчивый Redis"
  en: "Lab: failover with Redis Sentinel"
topic:
  ru: Репликация и автоматическое переключение (Redis + Sentinel)
  en: Replication and automatic failover (Redis + Sentinel)
goal:
  ru: >-
    Запустить три сервера Redis и три Sentinel в одной сети, каждый на своём узле и без паролей. Имена узлов, порты и имя
    мастера могут быть любыми. Убить мастер, затем отрезать его от сети. Измерить перерыв в записи и число потерянных записей
    и выяснить, что меняет min-replicas-to-write.
  en: >-
    Run three Redis servers and three Sentinels in one network, each on its own node and without passwords. The names of the
    nodes, the ports and the master's name are up to you. Kill the master, then cut it off. Measure the outage and the lost
    writes, and find out what min-replicas-to-write changes.

about:
  audience: {ru: разработчики и администраторы, en: developers and administrators}
  takes: 55s
  learn:
    - {ru: настраивать Redis Sentinel, en: set up Redis Sentinel}
    - {ru: ограничивать потерю записей при разрыве сети, en: limit the writes that a partition loses}

topology:
  nodes:
    redis-1: &redis
      kind: service
      program: {command: [redis-server, redis.conf], package: redis-server}
      files: {redis.conf: files/redis.conf}
      ports: {redis: 6379}
      in_project: {process: '^\S*redis-server \S+:\d+$', interchangeable: true, rewrites_config: true}
    redis-2: {<<: *redis, needs: [redis-1]}
    redis-3: {<<: *redis, needs: [redis-1]}
    sentinel-1: &sentinel
      kind: service
      needs: [redis-2, redis-3]
      program: {command: [./sentinel.sh], package: redis-server}
      files: {sentinel.sh: files/sentinel.sh, sentinel.conf: files/sentinel.conf}
      ports: {sentinel: 26379}
      in_project: {process: '\[sentinel\]|^\S*redis-sentinel |--sentinel', interchangeable: true, rewrites_config: true}
    sentinel-2: *sentinel
    sentinel-3: *sentinel
    client:
      kind: service
      client: true
      program: {tools: {redis-cli: redis-tools}}
      files: {sentinels: {copy: files/sentinels}}
  roles:
    - of: [redis-1, redis-2, redis-3]
      on: client
      argv: [redis-cli, -h, &host "{{ to.address }}", -p, &port "{{ to.ports.redis }}", INFO, replication]
      matches: {master: "^role:master", replica: "^master_link_status:up", unlinked: "^master_link_status:down"}
      single: master

parts:
  - id: replication
    title: {ru: Репликация, en: Replication}
    text:
      ru: Сделать один сервер мастером, а два других — его репликами, доступными только для чтения.
      en: Make one server the master, and the other two its read-only replicas.
    proves:
      ru: Есть один мастер и две подключённые реплики. Запись с мастера доходит до реплики, а сами реплики запись отвергают.
      en: There is one master with two connected replicas. A write on the master reaches a replica, and both replicas reject writes.
    files: [redis-2/redis.conf]
    points: 2
    steps:
      - &whole
        id: whole
        title: {ru: Один мастер и две реплики, en: One master and two replicas}
        roles: {}
        within: 60s
        expect:
          - holds: roles.master | length == 1
            now: roles.master
            ru: мастер ровно один
            en: exactly one server is a master
          - holds: roles.replica | length == 2
            now: roles.replica
            ru: к мастеру подключены две реплики
            en: two replicas are connected to the master
        capture: {replicas: roles.replica}
      - title: {ru: Мастер принимает запись, en: The master accepts a write}
        exec: {on: client, to: master, argv: [redis-cli, -h, *host, -p, *port, SET, "labrun:run", "{{ run.id }}"]}
        within: 10s
        expect: [{holds: "stdout | trim == 'OK'", ru: мастер отвечает OK, en: the master answers OK}]
      - title: {ru: Запись доходит до реплики, en: The write reaches a replica}
        exec: {on: client, to: replica, argv: [redis-cli, -h, *host, -p, *port, GET, "labrun:run"]}
        within: 10s
        expect: [{holds: stdout | trim == run.id, ru: на реплике есть записанное значение, en: the replica has the written value}]
      - title: {ru: Реплика отвергает запись, en: The replica rejects a write}
        exec: {on: client, to: replica, argv: [redis-cli, -h, *host, -p, *port, SET, "labrun:run", other]}
        within: 10s
        expect: &read_only [{holds: "'READONLY' in stdout", now: stdout | trim, ru: реплика отвечает READONLY, en: the replica answers READONLY}]
      - title: {ru: Вторая реплика тоже отвергает запись, en: The second replica also rejects a write}
        exec: {on: client, to: "{{ replicas[1] }}", argv: [redis-cli, -h, *host, -p, *port, SET, "labrun:run", other]}
        within: 10s
        expect: *read_only

  - id: sentinels
    title: {ru: Наблюдение, en: Monitoring}
    text:
      ru: Указать мастер каждому Sentinel. Реплики и друг друга они находят сами.
      en: Tell each Sentinel where the master is. They find the replicas and each other by themselves.
    proves:
      ru: Каждый Sentinel видит мастер, обе реплики и два других Sentinel.
      en: Each Sentinel sees the master, both replicas and the other two Sentinels.
    needs: [replication]
    files: [sentinel-1/sentinel.conf, sentinel-1/sentinel.sh]
    points: 2
    steps:
      - &watched
        id: watched
        title: {ru: Каждый Sentinel видит все узлы, en: Each Sentinel sees all nodes}
        exec: &sentinels
          on: client
          argv:
            - ./sentinels
            - "{{ nodes['sentinel-1'].address }}:{{ nodes['sentinel-1'].ports.sentinel }}"
            - "{{ nodes['sentinel-2'].address }}:{{ nodes['sentinel-2'].ports.sentinel }}"
            - "{{ nodes['sentinel-3'].address }}:{{ nodes['sentinel-3'].ports.sentinel }}"
        within: 45s
        require:
          - {holds: "'NOAUTH' not in stdout", now: none, ru: Sentinel отвечают без пароля, en: the Sentinels answer without a password}
        expect:
          - holds: stdout | match_all('role=master flags=master ') | length == 3
            ru: работающий мастер видят три Sentinel
            en: three Sentinels see a working master
          - holds: stdout | match_all('replicas=[2-9] ') | length == 3
            ru: обе реплики видят три Sentinel
            en: three Sentinels see both replicas
          - holds: stdout | match_all('others=[2-9] ') | length == 3
            ru: три Sentinel видят друг друга
            en: three Sentinels see each other
        capture:
          epoch: stdout | match_all('epoch=(\d+)') | map('int') | max

  - id: failover
    title: {ru: Мастер убит, en: The master is killed}
    text:
      ru: >-
        Задать достижимый кворум и down-after-milliseconds не больше 30000. Пока клиент пишет, убить мастер, а после переключения
        запустить его снова. Клиент остаётся на сервере, пока тот подтверждает записи, а потом ищет сервер, который называет себя мастером.
      en: >-
        Set a quorum that can be reached, and down-after-milliseconds to at most 30000. Kill the master while a client writes, and start
        it again after the failover. The client stays with a server while it acknowledges writes, and then looks for one that calls itself
        a master.
    proves:
      ru: Sentinel заменяет убитый мастер репликой, запись возобновляется, а прежний мастер возвращается репликой.
      en: Sentinel replaces a killed master with a replica, writes resume, and the old master returns as a replica.
    needs: [sentinels]
    points: 3
    figures:
      - {title: {ru: "Мастер убит: перерыв в записи", en: "Killed master: writes unavailable"}, step: judge, ms: paths.commands.gap_ms}
      - {title: {ru: "Мастер убит: потеряно записей", en: "Killed master: writes lost"}, step: judge, count: lost_count, of: acked}
    steps:
      - *whole
      - *watched
      - id: settings
        title: {ru: Настройки позволяют переключение, en: The settings allow a failover}
        exec: *sentinels
        within: 20s
        expect:
          - {holds: "'votes=OK' in stdout", now: none, ru: работающих Sentinel хватает для кворума, en: there are enough Sentinels for the quorum}
          - holds: stdout | match_all('down-after=(\d+)') | map('int') | max <= 30000
            ru: down-after-milliseconds не больше 30000
            en: down-after-milliseconds is at most 30000
      - &start
        title: {ru: Клиент начинает писать, en: A client starts to write}
        workload:
          start:
            name: writer
            give_up: 1s
            commands: &commands
              on: client
              to: master
              prepare: [redis-cli, -e, -h, *host, -p, *port, DEL, "labrun:ids"]
              write: [redis-cli, -h, *host, -p, *port, RPUSH, "labrun:ids", "{{ id }}"]
              acknowledged: '^\d+$'
              rejected: ^(READONLY|NOREPLICAS|LOADING|Could not connect)
              list: [redis-cli, -e, -h, *host, -p, *port, LRANGE, "labrun:ids", "0", "-1"]
        within: 20s
      - &writing
        title: {ru: Мастер подтверждает записи, en: The master acknowledges writes}
        roles: {}
        within: 20s
        require: [{holds: workload.writer.commands.acked >= 10, ru: подтверждено десять записей, en: ten writes are acknowledged}]
      - id: fault
        title: {ru: Убить мастер, en: Kill the master}
        fault: {do: kill, on: master}
        within: 60s
        capture: {old: node}
      - &elected
        id: elected
        title: {ru: Sentinel выбирают новый мастер, en: The Sentinels elect a new master}
        exec: *sentinels
        within: 75s
        # Both depend on the machine or on chance, so neither is a failure of the project.
        require:
          - holds: "'tilt=1' not in stdout or stdout | match_all('epoch=(\\d+)') | map('int') | max > epoch"
            now: none
            ru: ни один Sentinel не в режиме TILT, в который он переходит, например, при долгом ожидании DNS
            en: no Sentinel is in TILT mode, which it enters, for example, after a long wait for DNS
          - holds: "'o_down' not in stdout or stdout | match_all('timeout=(\\d+)') | map('int') | max <= 10000"
            now: none
            ru: выборы закончились; неудачные Sentinel повторяет только через два failover-timeout
            en: the election has ended; Sentinel repeats a failed one only after twice the failover-timeout
        expect:
          - holds: stdout | match_all('epoch=(\d+)') | map('int') | max > epoch
            now: none
            ru: Sentinel назначили новый мастер
            en: the Sentinels have appointed a new master
      - &moved
        id: moved
        title: {ru: Клиент пишет на новый мастер, en: The client writes to the new master}
        roles: {}
        within: 60s
        expect:
          - holds: workload.writer.commands.last_by in roles.master and workload.writer.commands.last_by != old
            now: none
            ru: новый мастер подтверждает записи
            en: the new master acknowledges writes
        capture: {new: "roles.master | reject('eq', old) | first"}
      - &judge
        id: judge
        title: {ru: Сравнить подтверждённые записи с сохранёнными, en: Compare the acknowledged writes with the stored ones}
        workload: {stop: writer}
        within: 20s
        expect: ["unexpected == []", "duplicated == []"]
      - title: {ru: Запустить прежний мастер, en: Start the old master}
        fault: {do: start, on: "{{ old }}"}
      - &demoted
        id: demoted
        title: {ru: Прежний мастер становится репликой, en: The old master becomes a replica}
        roles: {}
        within: 75s
        expect: [{holds: "role_of[old] == 'replica'", ru: "{{ old }} — подключённая реплика", en: "{{ old }} is a connected replica"}]
        capture: {last_role: "role_of[old]"}
    finally:
      - &clean
        title: {ru: Отменить оставшиеся сбои, en: Undo any remaining faults}
        when: old is defined and last_role is not defined
        fault: {do: heal, on: all}

  - id: loss
    title: {ru: Мастер отрезан, en: The master is cut off}
    text:
      ru: >-
        На время опыта выключить на мастере min-replicas-to-write. Отрезать его от реплик и Sentinel, но не от клиента. После выборов
        восстановить сеть и сосчитать потерянные записи.
      en: >-
        Turn min-replicas-to-write off on the master for this experiment. Cut it off from the replicas and the Sentinels, but not from
        the client. Restore the network after the election, and count the lost writes.
    proves:
      ru: Отрезанный мастер подтверждает записи и после выборов нового. Когда он становится репликой, эти записи пропадают.
      en: A master that is cut off acknowledges writes even after a new one is elected. They are lost when it becomes a replica.
    needs: [failover]
    points: 1
    figures:
      - {title: {ru: "Мастер отрезан: потеряно записей", en: "Master cut off: writes lost"}, step: judge, count: lost_count, of: acked}
    steps:
      - *whole
      - *watched
      - title: {ru: Запомнить min-replicas-to-write, en: Note min-replicas-to-write}
        exec: {on: client, to: master, argv: [redis-cli, -h, *host, -p, *port, CONFIG, GET, min-replicas-to-write]}
        within: 20s
        require: &readable
          - {holds: "'ERR' not in stdout", now: stdout | trim, ru: команда CONFIG доступна, en: the command CONFIG is available}
        capture: {changed: to, before: stdout | lines | last | int}
      - title: {ru: Выключить его, en: Turn it off}
        exec: {on: client, to: "{{ changed }}", argv: [redis-cli, -e, -h, *host, -p, *port, CONFIG, SET, min-replicas-to-write, "0"]}
      # A slow write must not drive this client to the new master.
      - {<<: *start, workload: {start: {name: writer, give_up: 10s, commands: *commands}}}
      - *writing
      - &isolate
        id: fault
        title: {ru: Отрезать мастер, en: Cut the master off}
        fault: {do: isolate, on: master}
        within: 300s
        capture: {old: node}
      - *elected
      - id: split
        title: {ru: Мастеров два, en: There are two masters}
        roles: {}
        within: 20s
        expect: [{holds: roles.master | length == 2, now: roles.master, ru: мастером себя считают два сервера, en: two servers call themselves a master}]
        capture: {new: "roles.master | reject('eq', old) | first", count: workload.writer.commands.acked}
      - title: {ru: Прежний мастер всё ещё подтверждает записи, en: The old master still acknowledges writes}
        roles: {}
        within: 20s
        require:
          - holds: workload.writer.commands.acked >= count + 25 and workload.writer.commands.last_by == old
            now: none
            ru: "{{ old }} подтвердил ещё 25 записей"
            en: "{{ old }} has acknowledged 25 more writes"
      - &heal
        title: {ru: Восстановить сеть, en: Restore the network}
        fault: {do: heal, on: "{{ old }}"}
      # Sentinel would send the same command after at least 8 s, as the part `failover` shows.
      - &demote
        title: {ru: "Сделать прежний мастер репликой, не дожидаясь Sentinel", en: Make the old master a replica without waiting for Sentinel}
        exec:
          on: client
          to: "{{ old }}"
          argv: [redis-cli, -e, -h, *host, -p, *port, REPLICAOF, "{{ nodes[new].address }}", "{{ nodes[new].ports.redis }}"]
      - *demoted
      - *moved
      - <<: *judge
        expect: [{holds: lost_count >= 25, ru: записи отрезанного мастера потеряны, en: the writes of the master that was cut off are lost}]
    finally:
      - *clean
      - title: {ru: Вернуть min-replicas-to-write, en: Restore min-replicas-to-write}
        when: before is defined
        exec: {on: client, to: "{{ changed }}", argv: [redis-cli, -e, -h, *host, -p, *port, CONFIG, SET, min-replicas-to-write, "{{ before }}"]}

  - id: limit
    title: {ru: Ограничение потерь, en: Limiting the loss}
    text:
      ru: >-
        Задать на всех трёх серверах min-replicas-to-write 1 и min-replicas-max-lag от 1 до 10 секунд: мастером может стать любой. Снова
        отрезать мастер.
      en: >-
        Set min-replicas-to-write to 1, and min-replicas-max-lag to between 1 and 10 seconds, on all three servers: any of them can become
        the master. Cut the master off again.
    proves:
      ru: Отрезанный мастер сам перестаёт принимать записи, и клиент переходит на новый ещё до восстановления сети.
      en: A master that is cut off stops accepting writes by itself, and the client moves to the new one before the network is restored.
    needs: [failover]
    points: 2
    figures:
      - {title: {ru: "С min-replicas-to-write: самая долгая пауза", en: "With min-replicas-to-write: the longest pause"}, step: judge, ms: paths.commands.gap_ms}
      - {title: {ru: "С min-replicas-to-write: потеряно записей", en: "With min-replicas-to-write: writes lost"}, step: judge, count: lost_count, of: acked}
    steps:
      - *whole
      - &configured
        title: {ru: Настройки первого сервера, en: The settings of the first server}
        exec: &limits {on: client, to: redis-1, argv: [redis-cli, -h, *host, -p, *port, CONFIG, GET, min-replicas-*]}
        require: *readable
        expect:
          - holds: stdout | match('to-write\s+(\d+)') | int == 1
            ru: на {{ to }} min-replicas-to-write равен 1
            en: min-replicas-to-write is 1 on {{ to }}
          - holds: stdout | match('max-lag\s+(\d+)') | int in range(1, 11)
            now: stdout | match('max-lag\s+(\d+)')
            ru: на {{ to }} min-replicas-max-lag от 1 до 10
            en: min-replicas-max-lag is between 1 and 10 on {{ to }}
      - {<<: *configured, title: {ru: Настройки второго сервера, en: The settings of the second server}, exec: {<<: *limits, to: redis-2}}
      - {<<: *configured, title: {ru: Настройки третьего сервера, en: The settings of the third server}, exec: {<<: *limits, to: redis-3}}
      - *watched
      - *start
      - *writing
      - *isolate
      - *elected
      - id: refused
        title: {ru: Прежний мастер отвергает запись, en: The old master rejects a write}
        exec: {on: client, to: "{{ old }}", argv: [redis-cli, -h, *host, -p, *port, SET, "labrun:run", late]}
        within: 20s
        expect: [{holds: "'NOREPLICAS' in stdout", now: stdout | trim, ru: "{{ old }} отвечает NOREPLICAS", en: "{{ old }} answers NOREPLICAS"}]
      - *moved
      - *heal
      - *demote
      - *demoted
      - *judge
    finally: [*clean]

questions:
  - id: sentinel-outage
    ask:
      ru: Из чего складывается перерыв в записи после гибели мастера?
      en: What does the outage after the death of a master consist of?
    answer: sentinel-outage
  - id: sentinel-loss
    ask:
      ru: Почему пропадают записи, которые мастер подтвердил?
      en: Why are writes lost that a master has acknowledged?
    answer: sentinel-loss
  - id: sentinel-limit
    ask:
      ru: Исключает ли min-replicas-to-write потерю записей?
      en: Does min-replicas-to-write prevent the loss of writes?
    answer: sentinel-limit
