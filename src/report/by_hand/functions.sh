#ru Выполняет команду и показывает её вывод; он остаётся в $OUT.
#en Runs a command and shows its output, which stays in $OUT.
show() { CODE=0; OUT=$("$@") || CODE=$?; printf '%s\n' "$OUT"; return "$CODE"; }

#ru has ТЕКСТ: есть ли этот текст в последнем выводе.
#en has TEXT: whether the last output contains the text.
has() { [[ $OUT == *"$1"* ]]; }

#ru lacks ТЕКСТ: нет ли этого текста в последнем выводе.
#en lacks TEXT: whether the last output does not contain the text.
lacks() { [[ $OUT != *"$1"* ]]; }

#ru matches ВЫРАЖЕНИЕ: есть ли в последнем выводе строка, которая ему соответствует.
#en matches PATTERN: whether a line of the last output matches the regular expression.
matches() { grep -qP -e "$1" <<<"$OUT"; }

#ru one_of ЗНАЧЕНИЕ ВАРИАНТ…
#en one_of VALUE CHOICE…
one_of() { printf '%s\n' "${@:2}" | grep -qxF -e "$1"; }

#ru check УСЛОВИЕ: сообщает, если результат не тот, что в отчёте.
#en check CONDITION: says so if a result is not that of the report.
check() { "$@" || { echo "UNEXPECTED: $*" >&2; return 1; }; }

#ru sql АДРЕС ЗАПРОС
#en sql HOST STATEMENT
sql() {
  show docker exec -e PGPASSWORD lab-client psql -XqA -P footer=off -v SHOW_ALL_RESULTS=off -v VERBOSITY=verbose \
    -d "postgresql://$1" -c "$2"
}

#ru Строки последнего результата.
#en The rows of the last result.
all_rows() { printf '%s\n' "$OUT" | sed 1d; }

#ru Число строк последнего результата.
#en The number of rows of the last result.
row_count() { all_rows | grep -c ''; }

#ru cell СТРОКА СТОЛБЕЦ: значение из последнего результата; счёт идёт с 1.
#en cell ROW COLUMN: a value of the last result, counted from 1.
cell() { all_rows | sed -n "$1p" | cut -d '|' -f "$2"; }

#ru text_before ТЕКСТ: ввод до первого вхождения текста.
#en text_before TEXT: the input before the first occurrence of the text.
text_before() { local all; all=$(cat); printf '%s\n' "${all%%"$1"*}"; }

#ru text_after ТЕКСТ: ввод после последнего вхождения текста.
#en text_after TEXT: the input after the last occurrence of the text.
text_after() { local all; all=$(cat); printf '%s\n' "${all##*"$1"}"; }

#ru rejected SQLSTATE КОМАНДА…: отклоняет ли PostgreSQL запрос с этим кодом.
#en rejected SQLSTATE COMMAND…: whether PostgreSQL rejects the statement with this code.
rejected() { OUT=$("${@:2}" 2>&1) || true; printf '%s\n' "$OUT"; has "ERROR:  $1"; }

#ru no_login КОМАНДА…: отказывает ли PostgreSQL во входе. Код при этом psql не показывает.
#en no_login COMMAND…: whether PostgreSQL rejects the login. psql shows no code for that.
no_login() { OUT=$("$@" 2>&1) || true; printf '%s\n' "$OUT"; has "FATAL: "; }

#ru in_sessions ЧИСЛО АДРЕС ЗАПРОС: выполняет запрос в нескольких сеансах и считает одинаковые ответы.
#en in_sessions COUNT HOST STATEMENT: runs the statement in several sessions, and counts equal answers.
in_sessions() {
  docker exec -e PGPASSWORD lab-client bash -o pipefail -ec \
    'for n in $(seq "$0"); do psql -XqAt -d "postgresql://$1" -c "$2"; done | sort | uniq -c' "$@"
}

#ru send_to ИМЯ АДРЕС ЗАПРОС: отправляет запрос в сеанс, который остаётся открытым, и не ждёт результата.
#en send_to NAME HOST STATEMENT: sends the statement to a session that stays open, without waiting for its result.
send_to() {
  docker exec -e PGPASSWORD lab-client bash -c '
    cd /tmp; : >"$0.out"
    if [ ! -p "$0.in" ]; then
      mkfifo "$0.in"
      { PGAPPNAME=$0 psql -XqA -P footer=off -v VERBOSITY=verbose -d "postgresql://$1"
        rm "$0.in"; echo "ERROR: the session has ended"; echo END; } <>"$0.in" >>"$0.out" 2>&1 &
    fi
    printf "%s\n" "$2" ";" "\echo END" >"$0.in"' "$@"
}

#ru result_of ИМЯ: ждёт результата последнего запроса в сеансе.
#en result_of NAME: waits for the result of the session's last statement.
result_of() {
  show docker exec lab-client bash -c '
    cd /tmp; until grep -qx END "$0.out"; do sleep 0.1; done
    grep -E "^(WARNING|NOTICE):" "$0.out" >&2
    grep -vE "^(END$|(WARNING|NOTICE|LOCATION):)" "$0.out"; ! grep -q ^ERROR: "$0.out"' "$1"
}

#ru in_session ИМЯ АДРЕС ЗАПРОС: выполняет запрос в сеансе, который остаётся открытым.
#en in_session NAME HOST STATEMENT: runs the statement in a session that stays open.
in_session() { send_to "$@" && result_of "$1"; }

#ru end_session ИМЯ
#en end_session NAME
end_session() {
  docker exec lab-client bash -c 'cd /tmp; [ ! -p "$0.in" ] || echo "\q" >"$0.in"; while [ -p "$0.in" ]; do sleep 0.1; done' "$1"
}

#ru ask АДРЕС ЗАПРОС: только значение, без сообщений об ошибках.
#en ask HOST STATEMENT: only the value, without error messages.
ask() { docker exec lab-client psql -XAt -d "postgresql://$1" -c "$2" 2>/dev/null; }

#ru is_blocked ИМЯ АДРЕС: ждёт ли этот сеанс другого, по словам сервера.
#en is_blocked NAME HOST: whether the server says that this session waits for another one.
is_blocked() {
  ask "$2" "SELECT '$1 waits: ' || wait_event FROM pg_stat_activity WHERE application_name = '$1'
    AND pg_blocking_pids(pid) || pg_safe_snapshot_blocking_pids(pid) <> '{}'" | grep .
}

#ru cancel_in ИМЯ АДРЕС: отменяет запрос в сеансе.
#en cancel_in NAME HOST: cancels the statement in a session.
cancel_in() {
  ask "$2" "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = '$1'" >/dev/null
  result_of "$1" || true
}

#ru streams УЗЕЛ: получает ли узел WAL.
#en streams NODE: whether the node receives WAL.
streams() { [ "$(ask "$1" 'SELECT status FROM pg_stat_wal_receiver')" = streaming ]; }

#ru accepts_writes УЗЕЛ
#en accepts_writes NODE
accepts_writes() { [ "$(ask "$1" 'SELECT pg_is_in_recovery()')" = f ]; }

#ru timeline_of УЗЕЛ: линия времени лидера.
#en timeline_of NODE: the timeline of a leader.
timeline_of() { ask "$1" "SELECT ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int"; }

#ru request КОД URL [ПАРАМЕТРЫ CURL…]: отправляет запрос; ответ должен иметь этот код.
#en request STATUS URL [OPTIONS OF CURL…]: sends a request; the answer must have this status.
request() { show docker exec lab-client curl -sSk -m 180 -w '\nHTTP %{http_code}' "${@:2}" && has "HTTP $1"; }

#ru responds URL: успешен ли ответ. REST API отвечает так только на узле с названной ролью.
#en responds URL: whether the answer is a success. The REST API gives it only on a node with the named role.
responds() { docker exec lab-client curl -fsk -m 5 -o /dev/null "$1"; }

#ru listens АДРЕС ПОРТ: принимает ли порт подключения.
#en listens HOST PORT: whether the port accepts connections.
listens() { docker exec lab-client timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' "$@" 2>/dev/null; }

#ru is_healthy КОНТЕЙНЕР: проходит ли его проверка healthcheck.
#en is_healthy CONTAINER: whether its health check passes.
is_healthy() { [ "$(docker inspect -f '{{.State.Health.Status}}' "$1")" = healthy ]; }

#ru servers_up URL РАЗДЕЛ: серверы, на которые HAProxy направляет сеансы.
#en servers_up URL SECTION: the servers to which HAProxy sends sessions.
servers_up() {
  OUT=$(docker exec lab-client curl -s "$1" |
    awk -F, -v section="$2" '$1 == section && $2 != "BACKEND" && $18 ~ /^UP/ {print $2}' | xargs)
  echo "UP in $2: $OUT"
}

#ru run_on КОНТЕЙНЕР ПРОГРАММА…; код завершения остаётся в $CODE.
#en run_on CONTAINER PROGRAM…; the exit code stays in $CODE.
run_on() {
  CODE=0; OUT=$(docker exec -e PGHOST=localhost -e PGUSER -e PGPASSWORD "$@" 2>&1) || CODE=$?
  printf '%s\n' "$OUT"; return "$CODE"
}

#ru run_in КОНТЕЙНЕР ПРОГРАММА…: с окружением самого узла; код завершения остаётся в $CODE.
#en run_in CONTAINER PROGRAM…: with the node's own environment; the exit code stays in $CODE.
run_in() { CODE=0; OUT=$(docker exec "$@" 2>&1) || CODE=$?; printf '%s\n' "$OUT"; return "$CODE"; }

#ru log_of КОНТЕЙНЕР ЧИСЛО_СТРОК ПАРАМЕТРЫ_GREP…
#en log_of CONTAINER LINES OPTIONS_OF_GREP…
log_of() { OUT=$(docker logs "$1" 2>&1 | grep "${@:3}" | tail -n "$2"); [ -z "$OUT" ] || printf '%s\n' "$OUT"; }

#ru wait_for_log СЕКУНДЫ …: то же, но ждёт строку не дольше этого времени: сообщения могут отличаться от прогона.
#en wait_for_log SECONDS …: the same, but waits this long for a line: messages can differ from those of the run.
wait_for_log() { local end=$((SECONDS + $1)); until log_of "${@:2}"; [ -n "$OUT" ] || ((SECONDS > end)); do sleep 1; done; }

#ru edit_yaml КОНТЕЙНЕР ФАЙЛ ИЗМЕНЕНИЯ: меняет настройки в файле YAML; null удаляет ключ.
#en edit_yaml CONTAINER FILE CHANGES: changes settings in a YAML file; null removes a key.
edit_yaml() {
  docker exec "$1" python3 -c '
import json, sys, yaml
def merge(old, new):
    for key, value in new.items():
        if value is None: old.pop(key, None)
        elif isinstance(value, dict): merge(old.setdefault(key, {}), value)
        else: old[key] = value
    return old
text = yaml.safe_dump(merge(yaml.safe_load(open(sys.argv[1])), json.loads(sys.argv[2])), sort_keys=False)
with open(sys.argv[1], "w") as file: file.write(text)' "$2" "$3"
}

#ru address_of КОНТЕЙНЕР
#en address_of CONTAINER
address_of() { docker inspect -f '{{range .NetworkSettings.Networks}}{{println .IPAddress}}{{end}}' "$1" | sed -n 1p; }

#ru leads_dcs АДРЕС ПОРТ: лидер ли этот сервер ZooKeeper или etcd.
#en leads_dcs HOST PORT: whether this server of ZooKeeper or etcd is the leader.
leads_dcs() {
  docker exec lab-client bash -c '{ curl -s "$0:$1/metrics"; exec 3<>"/dev/tcp/$0/$1"; echo srvr >&3; timeout 2 cat <&3; } |
    grep -qE "^(Mode: (leader|standalone)|etcd_server_is_leader 1)"' "$@"
}

#ru send_signal КОНТЕЙНЕР СИГНАЛ ПРОГРАММА: отправляет сигнал всем процессам программы.
#en send_signal CONTAINER SIGNAL PROGRAM: sends the signal to all processes of the program.
send_signal() {
  docker exec "$1" sh -c 'for p in /proc/[0-9]*; do grep -qsx "$1" "$p/comm" && kill "-$0" "${p#/proc/}"; done; true' "$2" "$3"
}

#ru in_network_of КОНТЕЙНЕР КОМАНДЫ: выполняет команды с правом менять сеть контейнера.
#en in_network_of CONTAINER COMMANDS: runs commands with the right to change the container's network.
in_network_of() { docker run --rm --network "container:$1" --cap-add NET_ADMIN --entrypoint sh lab-network -ec "$2"; }

#ru drop_packets ОТ К…: отбрасывает пакеты от одного контейнера к другим.
#en drop_packets FROM TO…: drops the packets from one container to others.
drop_packets() { in_network_of "$1" "$(for to in "${@:2}"; do echo "ip route replace blackhole $(address_of "$to")"; done)"; }

#ru pass_packets ОТ: снова пропускает все пакеты контейнера.
#en pass_packets FROM: lets all packets of the container pass again.
pass_packets() { in_network_of "$1" 'ip route flush type blackhole'; }

#ru make_certificate УЗЕЛ ИМЯ ДНИ АДРЕСА ПАРАМЕТРЫ_ПОДПИСИ…: создаёт ключ и сертификат в контейнере lab-client.
#en make_certificate NODE NAME DAYS HOSTS OPTIONS_FOR_SIGNING…: creates a key and a certificate in the container lab-client.
make_certificate() {
  docker exec lab-client bash -ec '
    mkdir -p "/tmp/$0/certificates"; cd "/tmp/$0/certificates"; cp /tmp/ca.crt .
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
    openssl req -new -key "$1.key" -subj "/CN=$0" -addext "subjectAltName=$3" -addext extendedKeyUsage=serverAuth,clientAuth |
      openssl x509 -req -copy_extensions copy -days "$2" -out "$1.crt" "${@:4}"' "$@"
}

#ru start_clients ИМЯ ЧИСЛО АДРЕС ТАБЛИЦА СЕКУНДЫ: клиенты пишут десять строк в секунду и запоминают подтверждённые.
#ru После ошибки или стольких секунд без ответа они подключаются заново.
#en start_clients NAME COUNT HOST TABLE SECONDS: clients write ten rows per second, and note the acknowledged ones.
#en They connect again after an error, or after this many seconds without an answer.
start_clients() {
  docker exec lab-client bash -c '
    cd /tmp; : >"$0.ids"; touch "$0.on"; exec 9>"$0.lock"; flock -s 9; export PGCONNECT_TIMEOUT=2
    for n in $(seq "$1"); do
      while [ -e "$0.on" ]; do
        exec 3< <(exec psql -XqAt -d "postgresql://$2" <<<"INSERT INTO $3 DEFAULT VALUES RETURNING id \watch 0.1")
        while [ -e "$0.on" ] && read -rt "$4" id <&3; do echo "$id"; done
        kill $!; sleep 0.3
      done >>"$0.ids" 2>/dev/null &
    done' "$@"
}

#ru add_clients ИМЯ ЧИСЛО АДРЕС ТАБЛИЦА МС: ещё столько клиентов pgbench, с такой паузой; их записи не учитываются.
#en add_clients NAME COUNT HOST TABLE MS: this many more clients in pgbench, with this pause; their writes are not counted.
add_clients() {
  docker exec lab-client bash -c '
    cd /tmp; exec 9>"$0.lock"; flock -s 9
    printf "%s\n" "INSERT INTO $3 DEFAULT VALUES;" "\sleep $4 ms" >"$0.sql"
    while [ -e "$0.on" ]; do
      pgbench -n -c "$1" -j 4 -T 86400 -f "$0.sql" "postgresql://$2" &
      while [ -e "$0.on" ] && kill -0 $!; do sleep 0.5; done
      kill $!; sleep 1
    done >/dev/null 2>&1 &' "$@"
}

#ru wait_for_writes ИМЯ: ждёт ещё десять подтверждённых записей.
#en wait_for_writes NAME: waits for ten more acknowledged writes.
wait_for_writes() {
  docker exec lab-client bash -c '
    wanted=$(($(grep -c . "/tmp/$0.ids") + 10))
    until [ "$(grep -c . "/tmp/$0.ids")" -ge "$wanted" ]; do sleep 0.3; done' "$1"
}

#ru stop_clients ИМЯ
#en stop_clients NAME
stop_clients() { docker exec lab-client sh -c 'rm -f "/tmp/$0.on"; flock "/tmp/$0.lock" true' "$1"; }

#ru count_writes ИМЯ АДРЕС ТАБЛИЦА: подтверждённые записи, потерянные из них и самая долгая пауза; id — это время в мкс.
#en count_writes NAME HOST TABLE: the acknowledged writes, the lost ones, and the longest pause; an id is a time in µs.
count_writes() {
  show docker exec lab-client bash -c 'psql -XqA -P footer=off -v ON_ERROR_STOP=1 -d "postgresql://$1" <<<"
    SELECT count(*) AS acknowledged, count(*) FILTER (WHERE id NOT IN (SELECT id FROM $2)) AS lost,
      max(pause) / 1000 AS longest_pause_ms
    FROM (SELECT id, id - lag(id) OVER (ORDER BY id) AS pause
      FROM unnest(ARRAY[$(grep . "/tmp/$0.ids" | paste -sd,)]::bigint[]) AS id) AS writes"' "$@"
}

#ru answer_of КОНТЕЙНЕР СЕКУНДЫ ПРОГРАММА…: её вывод; если она не выполнилась в этот срок, последняя строка — DOWN.
#en answer_of CONTAINER SECONDS PROGRAM…: its output; unless it succeeds in that time, the last line is DOWN.
answer_of() { docker exec "$1" timeout "$2" "${@:3}" 2>&1 || printf '\nDOWN'; }

#ru role_in ОТВЕТ РОЛЬ ВЫРАЖЕНИЕ…: первая роль, выражению которой соответствует ответ.
#en role_in ANSWER ROLE PATTERN…: the first role whose pattern matches the answer.
role_in() {
  local answer=${1//$'\r'/}; shift
  [[ $answer != *$'\nDOWN' ]] || { echo down; return; }
  while [ $# -gt 0 ] && ! grep -qzP -e "(?m)$2" <<<"$answer"; do shift 2; done
  echo "${1:-unknown}"
}

#ru show_roles УЗЕЛ…
#en show_roles NODE…
show_roles() { local node; for node; do echo "$node: $(role_of "$node")"; done; }

#ru takes_role РОЛЬ ПЕРЕМЕННАЯ…: есть ли роль у одного из этих узлов. Он меняется местами с узлом в первой переменной.
#en takes_role ROLE VARIABLE…: whether one of these nodes has the role. It changes places with the node in the first variable.
takes_role() {
  local other node
  for other in "${@:2}"; do
    node=${!other}
    [ "$(role_of "$node")" != "$1" ] || { printf -v "$other" %s "${!2}"; printf -v "$2" %s "$node"; return; }
  done
  return 1
}

#ru next_with_role РОЛЬ ПРЕЖНИЙ УЗЕЛ…: другой узел с этой ролью, а если такого нет, прежний.
#en next_with_role ROLE CURRENT NODE…: another node with the role, or else the current one.
next_with_role() {
  local node
  for node in "${@:3}"; do [ "$node" = "$2" ] || [ "$(role_of "$node")" != "$1" ] || { echo "$node"; return; }; done
  echo "$2"
}

#ru start_writer ИМЯ: клиент пишет числа 1, 2, … и запоминает подтверждённые. Он медленнее клиента labrun.
#en start_writer NAME: a client writes the ids 1, 2, … and notes the acknowledged ones. It is slower than labrun's.
start_writer() {
  : >"$1.acked"; : >"$1.failed"; touch "$1.on" "$1.runs"; "$1_find"
  ( for ((id = 1; ; id++)); do
      [ -e "$1.on" ] || break
      if "$1_write"; then echo "$id $SECONDS" >>"$1.acked"; else echo "$id $OUT" >>"$1.failed"; "$1_find"; fi
    done; rm -f "$1.runs" ) >/dev/null 2>&1 &
}

#ru wait_for_ids ИМЯ: ждёт ещё десять подтверждённых записей.
#en wait_for_ids NAME: waits for ten more acknowledged writes.
wait_for_ids() { local wanted=$(($(wc -l <"$1.acked") + 10)); until (($(wc -l <"$1.acked") >= wanted)); do sleep 1; done; }

#ru wait_for_failure ИМЯ: ждёт неподтверждённую запись и показывает ответ на неё.
#en wait_for_failure NAME: waits for a write that is not acknowledged, and shows its answer.
wait_for_failure() { until [ -s "$1.failed" ]; do sleep 1; done; tail -n 3 "$1.failed"; }

#ru stop_writer ИМЯ: подтверждённые записи, потерянные из них и самая долгая пауза в секундах.
#en stop_writer NAME: the acknowledged writes, the lost ones, and the longest pause in seconds.
stop_writer() {
  rm "$1.on"; while [ -e "$1.runs" ]; do sleep 1; done
  "$1_find" && "$1_list" >"$1.stored" && awk '
    FILENAME == ARGV[1] { for (n = 1; n <= NF; n++) stored[$n + 0]; next }
    { lost += !($1 in stored); if (acked++ && $2 - last > pause) pause = $2 - last; last = $2 }
    END { printf "acknowledged|lost|longest_pause_s\n%d|%d|%d\n", acked, lost, pause }' "$1.stored" "$1.acked"
}
