# shellcheck shell=sh
# The entry point of a PostgreSQL node in the copy of a compose project. Its arguments start the project's own server.
set -eu

# Until labrun has brought the agent's configuration, that server creates the data as it does in the project.
config=$PATRONICTL_CONFIG_FILE
[ -e "$config" ] || exec "$@"

# These are for the project's clients, and would override the agent's logins.
unset PGHOST PGHOSTADDR PGPORT PGUSER PGPASSWORD PGDATABASE PGOPTIONS PGSSLMODE PGSERVICE
agent=/usr/local/bin/labrun-agent
[ "$(id -u)" = 0 ] || exec "$agent" "$config"

# The configuration belongs to the server's user. A standby has no data directory yet.
owner=$(stat -c %u:%g "$config")
data=$(cat /.labrun/data-directory)
mkdir -p "$data"
chown "$owner" "$data" "$(dirname "$data")"
chmod 700 "$data"
ln -sf labrun-agent /usr/local/bin/patronictl

for program in gosu su-exec; do
    if command -v "$program" > /dev/null; then exec "$program" "$owner" "$agent" "$config"; fi
done
exec chroot --userspec="$owner" / "$agent" "$config"
