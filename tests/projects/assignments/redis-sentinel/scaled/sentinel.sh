#!/bin/sh
address=$(getent hosts master | cut -d ' ' -f 1)
cat > sentinel.conf <<END
port 5000
sentinel monitor cache $address 6379 2
sentinel down-after-milliseconds cache $DOWN_AFTER
sentinel failover-timeout cache 10000
END
exec redis-server sentinel.conf --sentinel
