# The package labrun-agent: its unit is valid, its example configuration starts a node, `ctl` runs a cluster without Python, an
# upgrade changes neither the running node nor the administrator's settings, and a purge removes the settings but no database.
. /test/prepare.sh
package=$(ls /dist/labrun-agent_*.deb)
folder=/etc/labrun-agent
enabled=/etc/systemd/system/multi-user.target.wants/labrun-agent.service
fail() { echo "FAILED: $*" >&2; exit 1; }

quietly apt-get install -y --install-recommends "$package" systemd zookeeper curl
systemd-analyze verify --man=no /usr/lib/systemd/system/labrun-agent.service
[ "$(stat -c %U:%G:%a $folder)" = root:postgres:750 ] || fail "other users can read $folder"
[ -L $enabled ] || fail "the service is not enabled"
[ -z "$(pg_lsclusters --no-header)" ] || fail "PostgreSQL's packages created a server of their own"

# Images without documentation lack the example.
dpkg-deb --fsys-tarfile "$package" | tar -xO ./usr/share/doc/labrun-agent/examples/config.yml >$folder/config.yml
address=$(hostname -i)
sed -i "s/192.0.2.11/$address/; s/change-me/made-up/" $folder/config.yml
/usr/share/zookeeper/bin/zkServer.sh start >/dev/null 2>&1
start=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/labrun-agent.service)
# Like systemd, setpriv starts the agent itself, so signals reach it.
HOME=/var/lib/postgresql setpriv --reuid postgres --regid postgres --init-groups $start >/tmp/agent.log 2>&1 &
agent=$!
is_primary() { curl --silent --fail --output /dev/null "http://$address:8008/primary"; }
tries=0
until is_primary; do
    tries=$((tries + 1))
    [ "$tries" -lt 120 ] || { cat /tmp/agent.log >&2; fail "the node did not become leader"; }
    sleep 1
done
runuser -u postgres -- psql -c 'SELECT pg_is_in_recovery()'

! command -v python3 || fail "the package brought Python"
! command -v patronictl || fail "the package took the name patronictl"
sed 's/node1/node2/; s/:8008/:8009/; s/:5432/:5433/; s|15/my_cluster|15/second|' $folder/config.yml >/tmp/second.yml
HOME=/var/lib/postgresql setpriv --reuid postgres --regid postgres --init-groups labrun-agent /tmp/second.yml >/tmp/second.log 2>&1 &
second=$!
prints() {
    expected=$1
    shift
    for _ in $(seq 120); do
        if labrun-agent ctl "$@" | grep -q "$expected"; then return; fi
        sleep 1
    done
    fail "ctl $* does not print $expected"
}
for candidate in node2 node1; do
    prints "$candidate .*Sync Standby" list
    labrun-agent ctl switchover --force --candidate $candidate
done
labrun-agent ctl edit-config --force -p work_mem=7MB
export PGPASSWORD=made-up
prints 7MB query -U postgres -m node2 -c 'SHOW work_mem'
kill "$second"
wait "$second"

systemctl --root=/ --quiet disable labrun-agent
dpkg-statoverride --update --add root postgres 710 $folder
settings=$(md5sum $folder/config.yml)
dpkg-deb --raw-extract "$package" /tmp/next
sed -i '/^Version:/s/$/+next/' /tmp/next/DEBIAN/control
dpkg-deb -Znone --build /tmp/next /tmp/next.deb >/dev/null
quietly apt-get install -y /tmp/next.deb
is_primary || fail "the upgrade stopped the node"
[ "$(md5sum $folder/config.yml)" = "$settings" ] || fail "the upgrade changed the configuration"
[ "$(stat -c %a $folder)" = 710 ] || fail "the upgrade changed the permissions of $folder"
[ ! -e $enabled ] || fail "the upgrade enabled the service again"

kill "$agent"
wait "$agent" || { cat /tmp/agent.log >&2; fail "the agent ended with $?"; }
[ ! -e /var/lib/postgresql/15/my_cluster/postmaster.pid ] || fail "PostgreSQL is still running"
quietly apt-get purge -y labrun-agent
[ ! -e $folder ] || fail "a purge left $folder"
[ -e /var/lib/postgresql/15/my_cluster/PG_VERSION ] || fail "a purge removed the database"
