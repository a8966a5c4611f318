version: "3.8"
services:
  web:
    image: nginx
    entrypoint: [sh, -c]
    command:
      - |
        if [ -e /flags/crash ]; then echo 'cannot open the index: unknown format' >&2; exit 1; fi
        exec nginx -g 'daemon off;'
    volumes: ["pages:/usr/share/nginx/html/pages", "/srv/flags:/flags"]
    ports: [{target: 80, published: 8080, mode: host}]
volumes:
  pages: {}
