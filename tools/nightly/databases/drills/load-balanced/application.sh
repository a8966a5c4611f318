#!/bin/sh
# Serves a page, and keeps inserting, updating and deleting orders through the database's VIP.
echo shop > /tmp/index.html
httpd -p 8000 -h /tmp
while sleep 2; do
    while sleep 2; do
        echo "insert into orders (state) values ('new');
            update orders set state = 'paid' where id = (select min(id) + 500 from orders);
            delete from orders where id = (select min(id) from orders);"
    done | psql --quiet 'host=db connect_timeout=5 tcp_user_timeout=10000'
done
