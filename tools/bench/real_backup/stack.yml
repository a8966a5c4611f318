services:
  db:
    image: cases/pg:1
    environment: {POSTGRES_PASSWORD: only-an-example}
    volumes: ["pgdata:/var/lib/postgresql/data"]
    deploy: {endpoint_mode: dnsrr}
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
    deploy: {endpoint_mode: dnsrr}
volumes:
  pgdata:
  uploads:
