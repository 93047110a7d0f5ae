# yaml-language-server: $schema=../../schema/lab.schema.json
#
# Concurrent transactions on one server. Every part creates its table anew, so each can run alone.
lab: labrun/v1
name: transactions

title: {ru: "Лабораторная работа: транзакции и блокировки", en: "Lab: transactions and locks"}
topic: {ru: "Уровни изоляции, pg_locks и взаимоблокировки", en: "Isolation levels, pg_locks and deadlocks"}
goal:
  ru: >-
    Увидеть, какие аномалии допускает каждый уровень изоляции PostgreSQL, как сеансы встают в очередь за одной строкой и
    как сервер разрешает взаимоблокировку.
  en: >-
    See which anomalies each isolation level of PostgreSQL lets through, how sessions queue for one row, and how the
    server resolves a deadlock.

about:
  audience: {ru: разработчики и администраторы, en: developers and administrators}
  takes: 11s
  learn:
    - {ru: выбирать уровень изоляции, en: choose an isolation level}
    - {ru: "находить, кто кого блокирует", en: find out who blocks whom}

topology:
  defaults:
    postgres:
      agent: none
      parameters:
        default_transaction_isolation: read committed
        # A session that has waited this long looks for a deadlock, and logs its wait.
        deadlock_timeout: 300ms
        log_lock_waits: "on"
  nodes:
    db: {kind: postgres}

parts:
  - id: read-committed
    title: {ru: "READ COMMITTED: чтение", en: "READ COMMITTED: reading"}
    text:
      ru: На уровне по умолчанию читать таблицу до и после того, как другой сеанс зафиксирует изменения.
      en: At the default level, read a table before and after another session commits its changes.
    proves:
      ru: >-
        Незафиксированные изменения не видны даже на READ UNCOMMITTED. После их фиксации та же транзакция READ COMMITTED видит
        другое значение и новую строку.
      en: >-
        Uncommitted changes are invisible even at READ UNCOMMITTED. After their commit, the same READ COMMITTED transaction
        sees another value and a new row.
    points: 2
    steps:
      - &accounts
        title: {ru: Два счёта по 100, en: Two accounts with 100 each}
        sql:
          on: db
          run: |
            DROP TABLE IF EXISTS accounts;
            CREATE TABLE accounts (id int PRIMARY KEY, balance int);
            INSERT INTO accounts VALUES (1, 100), (2, 100)
      - &change
        title: {ru: a переводит 30 на новый счёт, en: a moves 30 to a new account}
        sql:
          on: db
          session: a
          run: |
            BEGIN;
            UPDATE accounts SET balance = 70 WHERE id = 1;
            INSERT INTO accounts VALUES (3, 30)
      - id: before
        title: {ru: Грязного чтения нет, en: No dirty read}
        sql: {on: db, session: b, run: BEGIN; SELECT * FROM accounts ORDER BY id}
        expect:
          - {holds: "rows == [[1, 100], [2, 100]]", ru: видны два счёта по 100, en: there are two accounts with 100 each}
      - title: {ru: Нет его и на READ UNCOMMITTED, en: None at READ UNCOMMITTED either}
        sql: {on: db, run: BEGIN ISOLATION LEVEL READ UNCOMMITTED; SELECT balance FROM accounts WHERE id = 1}
        expect:
          - {holds: first == 100, ru: на счёте 100, en: the balance is 100}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - id: after
        title: {ru: Неповторяющееся чтение и фантом, en: A non-repeatable read and a phantom}
        sql: {on: db, session: b, run: SELECT * FROM accounts ORDER BY id}
        expect:
          - {holds: "rows == [[1, 70], [2, 100], [3, 30]]", ru: b видит зафиксированный перевод, en: b sees the committed transfer}
        hint:
          ru: BEGIN без уровня должен начинать транзакцию READ COMMITTED
          en: BEGIN without a level must start a READ COMMITTED transaction
      - title: {ru: b фиксирует, en: b commits}
        sql: {on: db, session: b, run: COMMIT}

  - id: lost-update
    title: {ru: "READ COMMITTED: потерянное обновление", en: "READ COMMITTED: a lost update"}
    text:
      ru: Два сеанса читают остаток, прибавляют к нему свой взнос и записывают результат.
      en: Two sessions read a balance, add their own deposit, and write the result.
    proves:
      ru: "Вторая запись ждёт первую и затирает её: один взнос пропадает без ошибки."
      en: "The second write waits for the first one and overwrites it: one deposit is lost without an error."
    points: 1
    steps:
      - *accounts
      - title: {ru: a читает остаток, en: a reads the balance}
        sql: {on: db, session: a, run: BEGIN ISOLATION LEVEL READ COMMITTED; SELECT balance FROM accounts WHERE id = 1}
        expect:
          - {holds: first == 100, ru: на счёте 100, en: the balance is 100}
      - title: {ru: b читает остаток, en: b reads the balance}
        sql: {on: db, session: b, run: BEGIN ISOLATION LEVEL READ COMMITTED; SELECT balance FROM accounts WHERE id = 1}
        expect:
          - {holds: first == 100, ru: на счёте 100, en: the balance is 100}
      - title: {ru: a записывает 100 + 10, en: a writes 100 + 10}
        sql: {on: db, session: a, run: UPDATE accounts SET balance = 110 WHERE id = 1}
      - title: {ru: b записывает 100 + 20 и ждёт, en: "b writes 100 + 20, and waits"}
        sql: {on: db, session: b, run: UPDATE accounts SET balance = 120 WHERE id = 1, blocks: true}
        expect:
          - {holds: "blocked_by == ['a']", ru: запрос ждёт сеанс a, en: the statement waits for session a}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - title: {ru: Запись b проходит, en: b's write succeeds}
        sql: {on: db, session: b, await: true}
        expect:
          - {holds: count == 1, ru: изменена одна строка, en: one row is changed}
      - title: {ru: b фиксирует, en: b commits}
        sql: {on: db, session: b, run: COMMIT}
      - id: balance
        title: {ru: Взнос a потерян, en: a's deposit is lost}
        sql: {on: db, run: SELECT balance FROM accounts WHERE id = 1}
        expect:
          - {holds: first == 120, ru: на счёте 120, en: the balance is 120}

  - id: repeatable-read
    title: {ru: "REPEATABLE READ: один снимок", en: "REPEATABLE READ: one snapshot"}
    text:
      ru: Повторить чтение на уровне REPEATABLE READ. Затем изменить строку, которую уже меняет другой сеанс.
      en: Repeat the reads at REPEATABLE READ. Then change a row that another session is already changing.
    proves:
      ru: >-
        Транзакция не видит ни нового значения, ни новой строки. Запись, которая затёрла бы чужую, отклоняется с SQLSTATE
        40001.
      en: >-
        The transaction sees neither the new value nor the new row. A write that would overwrite another one is rejected with
        SQLSTATE 40001.
    points: 2
    steps:
      - *accounts
      - *change
      - title: {ru: b получает снимок, en: b takes its snapshot}
        sql: {on: db, session: b, run: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM accounts ORDER BY id}
        expect:
          - {holds: "rows == [[1, 100], [2, 100]]", ru: видны два счёта по 100, en: there are two accounts with 100 each}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - id: after
        title: {ru: b видит те же строки, en: b sees the same rows}
        sql: {on: db, session: b, run: SELECT * FROM accounts ORDER BY id}
        expect:
          - {holds: "rows == [[1, 100], [2, 100]]", ru: видны два счёта по 100, en: there are two accounts with 100 each}
      - title: {ru: a записывает 100 + 10, en: a writes 100 + 10}
        sql: {on: db, session: a, run: BEGIN; UPDATE accounts SET balance = 110 WHERE id = 2}
      - title: {ru: b записывает 100 + 20 и ждёт, en: "b writes 100 + 20, and waits"}
        sql: {on: db, session: b, run: UPDATE accounts SET balance = 120 WHERE id = 2, blocks: true}
        expect:
          - {holds: "blocked_by == ['a']", ru: запрос ждёт сеанс a, en: the statement waits for session a}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - id: rejected
        title: {ru: Запись b отклонена, en: b's write is rejected}
        sql: {on: db, session: b, await: true, expect_error: "40001"}
      - title: {ru: b откатывает, en: b rolls back}
        sql: {on: db, session: b, run: ROLLBACK}
      - title: {ru: Взнос a сохранён, en: a's deposit is kept}
        sql: {on: db, run: SELECT balance FROM accounts WHERE id = 2}
        expect:
          - {holds: first == 110, ru: на счёте 110, en: the balance is 110}

  - id: write-skew
    title: {ru: "REPEATABLE READ: несогласованная запись", en: "REPEATABLE READ: write skew"}
    text:
      ru: Сумма двух счетов не должна стать отрицательной. Два сеанса проверяют её и снимают деньги, каждый со своего счёта.
      en: The sum of two accounts must not become negative. Two sessions check it, and each takes money from a different account.
    proves:
      ru: Обе транзакции фиксируются и вместе нарушают правило, которое каждая проверила.
      en: Both transactions commit, and together they break the rule that each has checked.
    points: 1
    steps:
      - *accounts
      - title: {ru: "a видит, что денег хватает", en: a sees enough money}
        sql: {on: db, session: a, run: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == 200, ru: на двух счетах вместе 200, en: the accounts have 200 together}
      - title: {ru: "b видит, что денег хватает", en: b sees enough money}
        sql: {on: db, session: b, run: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == 200, ru: на двух счетах вместе 200, en: the accounts have 200 together}
      - title: {ru: a снимает 150 со счёта 1, en: a takes 150 from account 1}
        sql: {on: db, session: a, run: UPDATE accounts SET balance = balance - 150 WHERE id = 1}
      - title: {ru: b снимает 150 со счёта 2, en: b takes 150 from account 2}
        sql: {on: db, session: b, run: UPDATE accounts SET balance = balance - 150 WHERE id = 2}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - title: {ru: b фиксирует, en: b commits}
        sql: {on: db, session: b, run: COMMIT}
      - id: sum
        title: {ru: Сумма отрицательна, en: The sum is negative}
        sql: {on: db, run: SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == -100, ru: на двух счетах вместе -100, en: the accounts have -100 together}

  - id: serializable
    title: {ru: "SERIALIZABLE: правило соблюдено", en: "SERIALIZABLE: the rule holds"}
    text: {ru: Повторить оба снятия на уровне SERIALIZABLE., en: Repeat both withdrawals at SERIALIZABLE.}
    proves:
      ru: Вторая фиксация отклоняется с SQLSTATE 40001, и сумма остаётся положительной.
      en: The second commit is rejected with SQLSTATE 40001, and the sum stays positive.
    points: 1
    steps:
      - *accounts
      - title: {ru: "a видит, что денег хватает", en: a sees enough money}
        sql: {on: db, session: a, run: BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == 200, ru: на двух счетах вместе 200, en: the accounts have 200 together}
      - title: {ru: "b видит, что денег хватает", en: b sees enough money}
        sql: {on: db, session: b, run: BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == 200, ru: на двух счетах вместе 200, en: the accounts have 200 together}
      - title: {ru: a снимает 150 со счёта 1, en: a takes 150 from account 1}
        sql: {on: db, session: a, run: UPDATE accounts SET balance = balance - 150 WHERE id = 1}
      - title: {ru: b снимает 150 со счёта 2, en: b takes 150 from account 2}
        sql: {on: db, session: b, run: UPDATE accounts SET balance = balance - 150 WHERE id = 2}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - id: rejected
        title: {ru: Фиксация b отклонена, en: b's commit is rejected}
        sql: {on: db, session: b, run: COMMIT, expect_error: "40001"}
      - id: sum
        title: {ru: Прошло одно снятие, en: Only one withdrawal took effect}
        sql: {on: db, run: SELECT sum(balance) FROM accounts}
        expect:
          - {holds: first == 50, ru: на двух счетах вместе 50, en: the accounts have 50 together}

  - id: queue
    title: {ru: Очередь за одной строкой, en: A queue for one row}
    text:
      ru: Изменить одну строку в трёх сеансах и найти очередь в `pg_locks` и в журнале.
      en: Change one row in three sessions, and find the queue in `pg_locks` and in the log.
    proves:
      ru: >-
        Второй сеанс ждёт транзакцию первого, а третий — блокировку версии строки, которую держит второй. Ожидание попадает в
        журнал, и все три изменения сохраняются.
      en: >-
        The second session waits for the first one's transaction, and the third for the tuple lock that the second holds. The
        wait is logged, and all three changes are kept.
    points: 2
    figures:
      - title: {ru: Сеансов в очереди за строкой, en: Sessions in the queue for the row}
        step: locks
        count: rows | rejectattr('1', 'true') | list | length
    steps:
      - *accounts
      - title: {ru: a меняет строку, en: a changes the row}
        sql: {on: db, session: a, run: BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE accounts SET balance = balance + 1 WHERE id = 1}
      - id: second
        title: {ru: b ждёт a, en: b waits for a}
        sql: {on: db, session: b, run: BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE accounts SET balance = balance + 2 WHERE id = 1; COMMIT, blocks: true}
        expect:
          - {holds: "blocked_by == ['a']", ru: запрос ждёт сеанс a, en: the statement waits for session a}
      - id: third
        title: {ru: c ждёт b, en: c waits for b}
        sql: {on: db, session: c, run: BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE accounts SET balance = balance + 4 WHERE id = 1; COMMIT, blocks: true}
        expect:
          - {holds: "blocked_by == ['b']", ru: запрос ждёт сеанс b, en: the statement waits for session b}
      - id: locks
        title: {ru: Очередь в pg_locks, en: The queue in pg_locks}
        sql:
          on: db
          run: |
            SELECT locktype, granted, pid, pg_blocking_pids(pid)
            FROM pg_locks WHERE locktype = 'tuple' OR NOT granted
            ORDER BY locktype, granted DESC
        expect:
          - holds: rows | rejectattr('1', 'true') | map('first') | list == ['transactionid', 'tuple']
            ru: один сеанс ждёт транзакцию, а другой — версию строки
            en: one session waits for a transaction, and one for a tuple
          - holds: rows[0][2] == rows[1][2]
            ru: версию строки держит сеанс, который ждёт транзакцию
            en: the session that waits for the transaction holds the tuple
      - title: {ru: Ожидание есть в журнале, en: The wait is logged}
        logs: {on: db, matches: still waiting for}
        within: 5s
        expect:
          - {holds: count > 0, ru: в журнале есть строка об ожидании, en: the log has a line about the wait}
      - title: {ru: a фиксирует, en: a commits}
        sql: {on: db, session: a, run: COMMIT}
      - title: {ru: b завершается, en: b completes}
        sql: {on: db, session: b, await: true}
      - title: {ru: c завершается, en: c completes}
        sql: {on: db, session: c, await: true}
      - id: balance
        title: {ru: Все три изменения на месте, en: All three changes are there}
        sql: {on: db, run: SELECT balance FROM accounts WHERE id = 1}
        expect:
          - {holds: first == 107, ru: на счёте 107, en: the balance is 107}

  - id: deadlock
    title: {ru: Взаимоблокировка, en: A deadlock}
    text:
      ru: >-
        Перевести деньги между двумя счетами навстречу друг другу. Прерывается тот сеанс, который заметит цикл, поэтому b
        откладывает свою проверку: так исход не зависит от скорости шагов.
      en: >-
        Move money between two accounts in opposite directions. The session that notices the cycle is aborted, so b postpones
        its own test: the outcome then does not depend on the speed of the steps.
    proves:
      ru: Сервер прерывает одну транзакцию с SQLSTATE 40P01 и пишет об этом в журнал. Другая завершается.
      en: The server aborts one transaction with SQLSTATE 40P01, and logs it. The other one completes.
    points: 1
    figures:
      - title: {ru: Время до обнаружения взаимоблокировки, en: Time until the deadlock was detected}
        step: cycle
        ms: step_ms
    steps:
      - *accounts
      - title: {ru: a снимает 10 со счёта 1, en: a takes 10 from account 1}
        sql: {on: db, session: a, run: BEGIN; UPDATE accounts SET balance = balance - 10 WHERE id = 1}
      - title: {ru: b снимает 20 со счёта 2, en: b takes 20 from account 2}
        sql: {on: db, session: b, run: BEGIN; SET LOCAL deadlock_timeout = '1h'; UPDATE accounts SET balance = balance - 20 WHERE id = 2}
      - title: {ru: b ждёт счёт 1, en: b waits for account 1}
        sql: {on: db, session: b, run: UPDATE accounts SET balance = balance + 20 WHERE id = 1, blocks: true}
        expect:
          - {holds: "blocked_by == ['a']", ru: запрос ждёт сеанс a, en: the statement waits for session a}
      - id: cycle
        title: {ru: a замыкает цикл, en: a closes the cycle}
        sql: {on: db, session: a, run: UPDATE accounts SET balance = balance + 10 WHERE id = 2, expect_error: "40P01"}
      - title: {ru: b продолжает, en: b continues}
        sql: {on: db, session: b, await: true}
        expect:
          - {holds: count == 1, ru: изменена одна строка, en: one row is changed}
      - title: {ru: b фиксирует, en: b commits}
        sql: {on: db, session: b, run: COMMIT}
      - id: aborted
        title: {ru: COMMIT в a лишь откатывает, en: a's COMMIT only rolls back}
        sql: {on: db, session: a, run: COMMIT}
      - title: {ru: Прошёл только перевод b, en: Only b's transfer took effect}
        sql: {on: db, run: SELECT * FROM accounts ORDER BY id}
        expect:
          - {holds: "rows == [[1, 120], [2, 80]]", ru: на счетах 120 и 80, en: the accounts have 120 and 80}
      - title: {ru: Взаимоблокировка есть в журнале, en: The deadlock is logged}
        logs: {on: db, matches: deadlock detected}
        within: 5s
        expect:
          - {holds: count > 0, ru: в журнале есть строка о взаимоблокировке, en: the log has a line about the deadlock}

questions:
  - id: lost-update
    ask: {ru: "Как избежать потерянного обновления?", en: "How can you avoid a lost update?"}
    answer: lost-update
  - id: write-skew
    ask:
      ru: Почему REPEATABLE READ допускает несогласованную запись, а SERIALIZABLE — нет?
      en: Why does REPEATABLE READ allow write skew, while SERIALIZABLE does not?
    answer: write-skew
  - id: row-queue
    ask:
      ru: Почему два сеанса в очереди за одной строкой ждут разные блокировки?
      en: Why do two sessions in the queue for one row wait for different locks?
    answer: row-queue
  - id: deadlock-order
    ask:
      ru: Когда сервер замечает взаимоблокировку и как её избежать?
      en: When does the server notice a deadlock, and how can you avoid one?
    answer: deadlock-order
