version: "3.8"

services:
  web:
    image: nginx # every lab node has this image
    configs:
      - source: page
        target: /usr/share/nginx/html/index.html

configs:
  page:
    file: ./index.html
