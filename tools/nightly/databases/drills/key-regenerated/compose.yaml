version: "3.8"
services:
  web:
    image: nginx
    entrypoint: [sh, -c]
    command:
      - |
        for key in /whole/key /keyless/key; do [ -e $$key ] || head -c 32 /dev/urandom > $$key; done
        exec nginx -g 'daemon off;'
    volumes: ["whole:/whole", "keyless:/keyless"]
volumes: {whole: {}, keyless: {}}
