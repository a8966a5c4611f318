#!/bin/sh
# It reads a file for each request. Its entry point fixes the owners in three common ways.
chown -R nobody /srv/chown
find /srv/exec ! -user nobody -exec chown nobody {} +
find /srv/xargs ! -user nobody -print0 | xargs -0 -r chown nobody
exec httpd -f -p 8000 -h /srv
