# Two copies of an application with one connection to Redis. They differ only in how they treat that connection.
name: stores

x-app: &app
  image: shop-base
  volumes: ["./counter.py:/counter.py:ro"]
  stop_signal: SIGKILL

services:
  flawed: { <<: *app, command: python3 /counter.py flawed, ports: ["127.0.0.1:18083:8000"] }
  sound: { <<: *app, command: python3 /counter.py sound }
  cache: { image: shop-base, command: redis-server --port 7000 --protected-mode no --save "" }
