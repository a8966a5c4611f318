version: "3.8"
services:
  web:
    image: registry.lab.test:5000/web:1
