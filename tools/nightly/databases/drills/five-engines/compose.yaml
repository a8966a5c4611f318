version: "3.8"
services:
  pg:
    image: cases/pg:1
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["pg:/var/lib/postgresql/data"]
  maria:
    image: cases/maria:1
    environment:
      MARIADB_ROOT_PASSWORD_FILE: /run/secrets/password
      MARIADB_USER: shop
      MARIADB_PASSWORD: only-for-the-lab
      MARIADB_DATABASE: shop
    secrets: [password]
    volumes: ["maria:/var/lib/mysql"]
  redis:
    image: cases/redis:1
    command: [redis-server, --appendonly, "yes", --requirepass, only-for-the-lab]
    volumes: ["redis:/data"]
  mongo:
    image: cases/mongo:1
    volumes: ["mongo:/data/db"]
  notes:
    image: cases/tools:1
    volumes: ["notes:/data"]
secrets: {password: {external: true}}
volumes: {pg: {}, maria: {}, redis: {}, mongo: {}, notes: {}}
