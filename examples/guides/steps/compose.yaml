version: "3.8"
services:
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
  backup:
    image: nginx  # any image with a shell
    volumes: ["uploads:/uploads", "backups:/backups"]
volumes: {uploads: {}, backups: {}}
