version: "3.8"
services:
  web:
    image: nginx
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr}
  search: # like many servers, it needs a high limit of open files
    image: nginx
    entrypoint: [sh, -c]
    command:
      - |
        [ $$(ulimit -n) -ge 4096 ] || { echo "ERROR: the limit of open files is too low"; exit 78; }
        exec nginx -g 'daemon off;'
    deploy: {endpoint_mode: dnsrr}
