#!/bin/sh
# It serves only what it found as it started, as WhiteNoise does, and reads no file until that is requested.
mkdir -p /tmp/www
chown -R nobody /globbed /found /albums
for path in /globbed/* /albums/*; do ln -s "$path" /tmp/www; done
find /found -type f > /tmp/www/index.html
exec httpd -f -p 8000 -h /tmp/www
