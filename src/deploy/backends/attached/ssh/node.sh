# What labrun does on a node, as root. This file only defines functions; script.rs adds the variables and the call.
#
# Variables: library (this text), unit (may be empty), undo_after, ssh_address, ssh_port; sources, addresses and
# ports (the two ends of labrun's connections to SQL and REST).
# Answers are lines of `KEY=VALUE`.
#
# A fault belongs to a family: service, hang or isolate. While it is active, $DIR/FAMILY is a script that undoes it,
# and a timer is waiting to run that script. The timer is created before the fault and removed after its undoing.

DIR=/run/labrun-drill
TABLE=labrun_drill
PATH=$PATH:/usr/sbin:/sbin
export LC_ALL=C
# A lost connection must not end the script halfway.
trap '' HUP PIPE

fail() { echo "$*" >&2; exit 1; }
problem() { echo "problem=$1"; exit 1; }
property() { systemctl show --property="$2" -- "$1" | sed "s/^$2=//"; }

# Sets $unit. A unit that labrun has stopped is not active, so its name is remembered.
find_unit() {
    [ -d /run/systemd/system ] && command -v systemd-run >/dev/null || problem no-systemd
    if [ -z "$unit" ]; then
        for name in patroni.service labrun-agent.service; do
            case $(property "$name" ActiveState) in
                active | reloading | activating | deactivating) [ -z "$unit" ] || problem two-units; unit=$name ;;
            esac
        done
    fi
    [ -n "$unit" ] || [ ! -f "$DIR/unit" ] || read -r unit <"$DIR/unit"
    if [ -z "$unit" ]; then
        for name in patroni.service labrun-agent.service; do
            [ "$(property "$name" LoadState)" = loaded ] || continue
            [ -z "$unit" ] || problem no-unit
            unit=$name
        done
    fi
    # systemctl would take `*` for a pattern.
    case $unit in '' | -* | *[!A-Za-z0-9:_.@\\-]*) problem no-unit ;; *.service) ;; *) unit=$unit.service ;; esac
    echo "unit=$unit"
}

# Prints `PID STATE KIND` for each process in the unit's control group. KIND is `postgres`, `top` (a process of
# PostgreSQL whose parent is not one) or `other`.
members() {
    group=$(property "$unit" ControlGroup)
    case $group in /?*) ;; *) return 0 ;; esac
    # grep and cat read the files, because some versions of awk give up when a process ends while they read.
    printf '%s\n' /proc/[0-9]*/cgroup | xargs grep -sH '' | group=$group awk '
        {
            split($0, part, "/")
            if (sub(/^[^:]*:(0:|[0-9]+:name=systemd):/, "") && index($0 "/", ENVIRON["group"] "/") == 1)
                print "/proc/" part[3] "/stat"
        }' | xargs -r cat 2>/dev/null | awk '
        {
            pid = $1; is_postgres[pid] = ($2 == "(postgres)" || $2 == "(postmaster)")
            sub(/.*\) /, "")
            if ($1 != "Z" && $1 != "X") { state[pid] = $1; parent[pid] = $2 }
        }
        END {
            for (pid in state)
                print pid, state[pid], (!is_postgres[pid] ? "other" : is_postgres[parent[pid]] ? "postgres" : "top")
        }'
}

# Prints `PID STATE` for each process of a group: node, postgres or postmaster.
processes() {
    members | while read -r pid state kind; do
        case $1:$kind in
            node:* | postgres:postgres | postgres:top) echo "$pid $state" ;;
            postmaster:top)
                # The backends of a dead postmaster have no parent in PostgreSQL either, but they have a title.
                case $(tr '\0' ' ' <"/proc/$pid/cmdline") in 'postgres: '*) ;; *) echo "$pid $state" ;; esac 2>/dev/null ;;
        esac
    done
}

# A process may have ended in the meantime; labrun checks the effect.
signal() {
    pids=$(processes "$2" | cut -d ' ' -f 1)
    [ -z "$pids" ] || kill -s "$1" $pids 2>/dev/null || true
}

# Keeps an undoing from running between the creation of a timer and its fault.
lock() {
    mkdir -p -m 700 "$DIR" && exec 9<"$DIR" && flock -w 20 9
}

arm() {
    lock || fail "cannot lock $DIR"
    was_active=no
    [ ! -e "$DIR/$1" ] || was_active=yes
    [ -z "$unit" ] || printf '%s\n' "$unit" >"$DIR/unit"
    printf '%s\n' "$library" "unit='$unit'" "undo $1" >"$DIR/new" && mv "$DIR/new" "$DIR/$1" ||
        fail "cannot write to $DIR"
    timer=labrun-undo-$1-$(date +%s)-$$
    if ! systemd-run --quiet --unit="$timer" --description="Undo a fault of labrun ($1)" \
        --on-active="$undo_after" --timer-property=AccuracySec=100ms \
        --property=Restart=on-failure --property=RestartSec=5 \
        /bin/sh -c "[ ! -e $DIR/$1 ] || exec /bin/sh $DIR/$1"; then
        [ $was_active = yes ] || rm -f "$DIR/$1"
        fail "the timer that undoes the fault cannot be created, so the fault was not injected"
    fi
}

undo() {
    # A fault must be undone even if the holder of the lock hangs.
    lock || true
    case $1 in
        service)
            systemctl reset-failed -- "$unit" 2>/dev/null
            systemctl start --no-block -- "$unit" || fail "cannot start $unit"
            # labrun may have been interrupted between suspending the processes and killing them.
            [ -e "$DIR/hang" ] || signal CONT node ;;
        hang) signal CONT postgres ;;
        isolate)
            open_firewall
            ! is_isolated || fail "cannot remove the firewall rules" ;;
    esac
    systemctl stop "labrun-undo-$1-*.timer" 2>/dev/null
    rm -f "$DIR/$1"
}

firewall() {
    if nft list tables >/dev/null 2>&1; then echo nft
    elif iptables -w -n -L INPUT >/dev/null 2>&1; then echo iptables
    fi
}

is_isolated() {
    nft list table inet $TABLE >/dev/null 2>&1 || nft list table netdev $TABLE >/dev/null 2>&1 ||
        iptables -w -C INPUT -j ${TABLE}_INPUT 2>/dev/null || ip6tables -w -C INPUT -j ${TABLE}_INPUT 2>/dev/null
}

# Prints those of the addresses that belong to a family, `ip` or `ip6`.
of_family() {
    for candidate in $2; do
        case $1:$candidate in ip:*:*) ;; ip6:*:* | ip:*) echo "$candidate" ;; esac
    done
}

# Prints the rules that keep the machine from claiming any address but those that labrun uses. A keepalived that hears
# no peer takes the virtual IP, and announces it on a packet socket, which passes no hook but `egress` (Linux 5.16).
announcement_rules() {
    echo "table netdev $TABLE {"
    for device in /sys/class/net/*; do
        [ "$(cat "$device/type" 2>/dev/null)" = 1 ] || continue
        echo "chain link$(cat "$device/ifindex") { type filter hook egress device \"${device##*/}\" priority 0;"
        for address in $(of_family ip "$addresses"); do echo "arp saddr ip $address accept"; done
        for address in $(of_family ip6 "$addresses") fe80::/10; do echo "ip6 saddr $address accept"; done
        echo "ether type arp drop"
        echo "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } drop"
        echo "}"
    done
    echo "}"
}

can_stop_announcements() { announcement_rules | nft -c -f /dev/stdin >/dev/null 2>&1; }

# Fails if the isolated machine would draw the clients of a virtual IP to itself.
check_virtual_ip() {
    ! can_stop_announcements || return 0
    announcer=$(cat /proc/[0-9]*/comm 2>/dev/null | grep -Ex 'keepalived|ucarp|vrrpd|pacemakerd' | sed -n 1p)
    [ -z "$announcer" ] || { echo "announcer=$announcer"; problem virtual-ip; }
}

# Arguments: the hook, the words for its interface, for the peer's address, and for the own port and address.
nft_chain() {
    echo "chain $1 { type filter hook $1 priority -10; policy drop;"
    echo "$2 lo accept"
    echo "tcp $4 $ssh_port accept"
    # Without neighbour discovery, ssh over IPv6 would break.
    echo "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-advert } accept"
    for family in ip ip6; do
        for source in $(of_family $family "$sources"); do
            for address in $(of_family $family "$addresses"); do
                for port in $ports; do echo "$family $3 $source $family $5 $address tcp $4 $port accept"; done
            done
        done
    done
    echo "}"
}

# Arguments: the program, the chain, the options for its interface, for the peer's address, and for the own port and address.
# RETURN leaves the decision about what is not dropped to the node's own rules.
iptables_chain() {
    add="$1 -w -A ${TABLE}_$2"
    $1 -w -N "${TABLE}_$2" && $add "$3" lo -j RETURN && $add -p tcp "$5" "$ssh_port" -j RETURN || return 1
    family=ip
    if [ "$1" = ip6tables ]; then
        family=ip6
        for type in 134 135 136; do $add -p icmpv6 --icmpv6-type $type -j RETURN || return 1; done
    fi
    for source in $(of_family $family "$sources"); do
        for address in $(of_family $family "$addresses"); do
            for port in $ports; do $add "$4" "$source" "$6" "$address" -p tcp "$5" "$port" -j RETURN || return 1; done
        done
    done
    $add -j DROP && $1 -w -I "$2" -j "${TABLE}_$2"
}

close_firewall() {
    if [ "$1" = nft ]; then
        # One transaction, so that both tables take effect together.
        printf 'table inet %s {\n%s\n%s\n}\n%s\n' $TABLE "$(nft_chain input iif saddr dport daddr)" \
            "$(nft_chain output oif daddr sport saddr)" "$(! can_stop_announcements || announcement_rules)" |
            nft -f /dev/stdin
        return
    fi
    for program in iptables ip6tables; do
        [ $program = iptables ] || ip6tables -w -n -L INPUT >/dev/null 2>&1 || continue
        iptables_chain $program INPUT -i -s --dport -d && iptables_chain $program OUTPUT -o -d --sport -s || return 1
    done
}

open_firewall() {
    nft delete table netdev $TABLE
    nft delete table inet $TABLE
    for program in iptables ip6tables; do
        for chain in OUTPUT INPUT; do
            $program -w -D $chain -j ${TABLE}_$chain
            $program -w -F ${TABLE}_$chain && $program -w -X ${TABLE}_$chain
        done
    done
} 2>/dev/null

do_check() {
    for family in service hang isolate; do [ ! -e "$DIR/$family" ] || echo "active=$family"; done
    do_status
    do_processes postmaster
    # The agent starts PostgreSQL with its scope as this option.
    for pid in $(processes postmaster | cut -d ' ' -f 1); do
        tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n 's/^--cluster_name=/scope=/p'
    done
    [ "$1" != firewall ] || { echo "firewall=$(firewall)"; check_virtual_ip; }
}

do_status() {
    find_unit
    systemctl show --property=LoadState,ActiveState,SubState,MainPID,NRestarts,Result -- "$unit"
}

do_processes() {
    find_unit
    processes "$1" | sed 's/^/process=/'
}

do_start() {
    find_unit
    undo service
}

# The user's own command has started the node.
do_started() {
    [ ! -e "$DIR/service" ] || do_start
}

do_stop() {
    find_unit
    arm service
    systemctl stop --no-block -- "$unit" || fail "cannot stop $unit"
    exec 9<&-
    while :; do
        case $(property "$unit" ActiveState) in inactive | failed) return ;; esac
        [ -e "$DIR/service" ] || fail "$unit had not stopped when the fault was undone"
        sleep 0.2
    done
}

do_kill() {
    find_unit
    arm service
    # Suspended first, so that no process sees another one die and reacts, as it could not in a power failure.
    pids=$(processes node | cut -d ' ' -f 1)
    [ -z "$pids" ] || { kill -s STOP $pids; kill -s KILL $pids; } 2>/dev/null
    # This cancels the unit's `Restart=`. Any earlier, its SIGTERM would let the agent give up the leader key.
    systemctl stop --no-block -- "$unit" || fail "cannot stop $unit"
    signal KILL node
}

do_crash() {
    find_unit
    arm service
    signal KILL postmaster
}

do_hang() {
    find_unit
    [ -e "$DIR/hang" ] && lock && [ -e "$DIR/hang" ] || arm hang
    signal STOP postgres
}

do_resume() {
    find_unit
    undo hang
}

do_isolate() {
    ! is_isolated || return 0
    case $ssh_port in '' | *[!0-9]*) fail "SSH_CONNECTION is not set, so ssh could not be kept open" ;; esac
    addresses="$addresses ${ssh_address%\%*}"
    program=$(firewall)
    [ -n "$program" ] || problem no-firewall
    check_virtual_ip
    unit=
    arm isolate
    close_firewall "$program" || { undo isolate; fail "cannot add the firewall rules"; }
}

do_reconnect() {
    [ ! -e "$DIR/isolate" ] || undo isolate
}

do_network() {
    if [ -e "$DIR/isolate" ] && is_isolated; then echo isolated=yes; fi
}
