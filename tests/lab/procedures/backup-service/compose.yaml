services:
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
  backup:
    image: nginx
    healthcheck: {test: [CMD-SHELL, "exit 0"], interval: 5m}
    volumes: ["uploads:/uploads", "backups:/backups"]
volumes: {uploads: {}, backups: {}}
