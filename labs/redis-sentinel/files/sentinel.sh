#!/bin/sh
# Docker forgets the name of a killed container, and Sentinel does nothing else while it waits for DNS. So it gets an address.
set -e
master={{ nodes['redis-1'].address }}
case $master in *[a-z]*) master=$(getent hosts "$master" | cut -d ' ' -f 1) ;; esac
[ -z "$master" ] || sed -i "s/FIRST_MASTER/$master/" sentinel.conf
exec redis-server sentinel.conf --sentinel
