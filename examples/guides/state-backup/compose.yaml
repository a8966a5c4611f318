version: "3.8"
services:
  web:
    image: nginx
    secrets: [api_key]
    deploy: {endpoint_mode: dnsrr}
  files:
    image: nginx
    volumes: ["uploads:/uploads"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == worker1]}
volumes: {uploads: {}}
secrets: {api_key: {external: true}}
