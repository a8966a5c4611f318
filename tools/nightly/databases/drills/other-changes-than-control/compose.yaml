version: "3.8"
services:
  web:
    image: cases/tools:1
    command: sh /web.sh
    stop_signal: SIGKILL
    configs: [{source: web, target: /web.sh}]
    volumes: ["cache:/cache", "previews:/previews", "purged:/purged", "rows:/rows", "files:/files"]
configs: {web: {file: web.sh}}
volumes: {cache: {}, previews: {}, purged: {}, rows: {}, files: {}}
