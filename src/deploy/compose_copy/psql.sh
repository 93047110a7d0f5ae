# shellcheck shell=sh
# Runs $LABRUN_SQL on the project's own server, as the superuser that its variables name.
set -eu

PGUSER=${POSTGRES_USER:-postgres}
PGPASSWORD=${POSTGRES_PASSWORD:-}
[ -z "${POSTGRES_USER_FILE:-}" ] || PGUSER=$(cat "$POSTGRES_USER_FILE")
[ -z "${POSTGRES_PASSWORD_FILE:-}" ] || PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
export PGUSER PGPASSWORD
unset PGHOST PGHOSTADDR PGSERVICE

# The project's rules may admit this user only through the socket, or only through TCP.
client="psql -XAtqw -v ON_ERROR_STOP=1 -d postgres -p $LABRUN_PORT"
$client -c '' 2> /dev/null || client="$client -h 127.0.0.1"
printf %s "$LABRUN_SQL" | $client
