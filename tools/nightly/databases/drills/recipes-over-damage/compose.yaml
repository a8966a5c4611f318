version: "3.8"
services:
  pg:
    deploy: &pinned {placement: {constraints: [node.hostname == manager1]}}  # as docs/recipes.md advises
    image: cases/pg:1
    environment: {POSTGRES_PASSWORD: only-for-the-lab}
    volumes: ["pg:/var/lib/postgresql/data"]
  maria:
    deploy: *pinned
    image: cases/maria:1
    environment: {MARIADB_ROOT_PASSWORD: only-for-the-lab, MARIADB_DATABASE: shop}
    volumes: ["maria:/var/lib/mysql"]
  redis:
    deploy: *pinned
    image: cases/redis:1
    command: [redis-server, --appendonly, "yes", --repl-diskless-sync-delay, "0"]
    volumes: ["redis:/data"]
  mongo:
    deploy: *pinned
    image: cases/mongo:1
    environment: {MONGO_INITDB_ROOT_USERNAME: root, MONGO_INITDB_ROOT_PASSWORD: only-for-the-lab}
    volumes: ["mongo:/data/db"]
  notes:
    deploy: *pinned
    image: cases/tools:1
    volumes: ["notes:/data", "files:/files"]
volumes: {pg: {}, maria: {}, redis: {}, mongo: {}, notes: {}, files: {}}
