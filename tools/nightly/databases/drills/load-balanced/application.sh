#!/bin/sh
# Serves a page, and keeps inserting, updating and deleting orders through the database's VIP.
echo shop > /tmp/index.html
httpd -p 8000 -h /tmp
while :; do
    timeout 90 redis-cli -h db -r 6 -i 8 eval "local n = redis.call('incr', 'count')
        redis.call('set', 'order:' .. 300 + n, 'new')
        redis.call('set', 'order:' .. 150 + n, 'paid')
        redis.call('del', 'order:' .. n)" 0 > /dev/null || sleep 5
done
