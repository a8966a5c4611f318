version: "3.8"

services:
  web:
    image: nginx
    ports:
      - {target: 80, published: 8080, mode: host}
    volumes:
      - site:/usr/share/nginx/html
    deploy:
      placement:
        # A local volume exists on one node, so its service must stay there.
        constraints: [node.hostname == worker1]

volumes:
  site: {}
