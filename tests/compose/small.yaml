# `web` forwards to the only `db`, in zone a. `worker`, in zone b, exits whenever it cannot reach the db.
name: small

services:
  web:
    image: shop-base
    command: socat TCP-LISTEN:80,fork,reuseaddr,backlog=128 TCP:${DB:-database:80},connect-timeout=1
    ports: ["127.0.0.1:18081:80"]
    links: ["db:database"]
    extra_hosts: ["host.docker.internal:host-gateway"]
  seed:
    image: shop-base
    command: sh -c 'echo ok >/data/index.html'
    volumes: ["data:/data"]
  db:
    image: shop-base
    container_name: the-db
    command: httpd -f -h /data
    volumes: ["data:/data"]
    ports: ["18082:80"]
    restart: unless-stopped
    depends_on:
      seed: { condition: service_completed_successfully }
  sidecar:
    image: shop-base
    command: sleep inf
    network_mode: service:db
  worker:
    image: shop-base
    command: sh -c 'while [ "$CALM" ] || nc -w 2 the-db 80 -e true; do sleep 1; done; echo "error, lost the db"; exit 1'
    restart: always
    depends_on: [db]

volumes:
  data: { name: small-data }
