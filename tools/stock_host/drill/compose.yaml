# A request passes the routing mesh to reach web, and a service VIP to reach api.
version: "3.8"

services:
  web:
    image: nginx
    ports: ["8080:80"]
    configs:
      - {source: proxy, target: /etc/nginx/sites-available/default}
  api:
    image: nginx
    configs:
      - {source: page, target: /usr/share/nginx/html/index.html}

configs:
  proxy: {file: ./proxy.conf}
  page: {file: ./index.html}
