version: "3.8"
services:
  redis:
    image: cases/redis:1
    stop_grace_period: 2m
    volumes: ["data:/data"]
volumes: {data: {}}
