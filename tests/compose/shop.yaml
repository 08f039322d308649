# The shop of the tutorial. It survives the loss of the Redis master's zone only with REDIS_TIMEOUT=0.5.
name: shop

x-redis: &redis
  image: shop-base
  networks: [back]
  command: redis-server --protected-mode no --repl-diskless-sync-delay 0 --replicaof redis1 6379
  healthcheck: { test: "redis-cli role | grep -Eq 'master|connected'", interval: 2s, start_period: 1m }

services:
  proxy:
    image: shop-base
    command: haproxy -f /haproxy.cfg
    volumes: ["./haproxy.cfg:/haproxy.cfg:ro"]
    networks: [front]
    ports: ["127.0.0.1:18080:8080"]
    depends_on: [app]
  app:
    build: .
    deploy: { replicas: 3 }
    environment:
      SENTINELS: shop-sentinel-1,shop-sentinel-2,shop-sentinel-3
      REDIS_TIMEOUT: ${REDIS_TIMEOUT:-none}
      PRICES: none
    networks: [front, back]
    restart: always
    depends_on: [sentinel]
  redis1:
    <<: *redis
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
    labels: { topology.kubernetes.io/zone: a }
  redis2: *redis
  redis3: *redis
  sentinel:
    image: shop-base
    scale: 3
    networks: [back]
    command:
      - sh
      - -c
      - |
        [ -e /sentinel.conf ] || cat >/sentinel.conf <<END
        sentinel monitor mymaster $$(getent hosts redis1 | cut -d' ' -f1) 6379 2
        sentinel down-after-milliseconds mymaster 2000
        sentinel failover-timeout mymaster 4000
        END
        exec redis-server /sentinel.conf --sentinel
    depends_on:
      redis2: { condition: service_healthy }
      redis3: { condition: service_healthy }

networks:
  front:
  back: { internal: true }
