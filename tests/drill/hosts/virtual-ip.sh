#!/bin/sh
# Runs on a member. Starts HAProxy and keepalived there, and prints the virtual IP, which db3 gets.
set -eu
. /etc/cluster/env
host=$(hostname)
eval "address=\$$host"
virtual=${address%.*}.100
cat >/etc/keepalived/keepalived.conf <<END
vrrp_instance shop {
  state BACKUP
  interface eth0
  virtual_router_id 33
  priority 10${host#db}
  advert_int 2
  unicast_src_ip $address
  unicast_peer {
$(printf '    %s\n' "$db1" "$db2" "$db3" | grep -vxF "    $address")
  }
  virtual_ipaddress {
    $virtual
  }
}
END
sh /etc/cluster/configure.sh local_proxy
systemd-run --quiet --unit virtual-ip /usr/sbin/keepalived --dont-fork --vrrp
echo "$virtual"
