version: "3.8"
services:
  web:
    image: nginx
    volumes: ["/mnt/squashed/files:/srv/squashed", "/mnt/trusted/files:/srv/trusted"]
