# Two Redis servers behind a balancer that prefers the first. zonequake does not know their roles.
name: pair

services:
  proxy:
    image: shop-base
    command:
      - sh
      - -c
      - |
        cat >/haproxy.cfg <<END
        global
          maxconn 400
        listen redis
          bind :6379
          timeout connect 1s
          timeout client 1m
          timeout server 1m
          default-server check inter 500ms on-marked-down shutdown-sessions
          server first first:6379
          server second second:6379 backup
        END
        exec haproxy -f /haproxy.cfg
    depends_on: [first, second]
  first:
    image: shop-base
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
    labels: { topology.kubernetes.io/zone: a }
  # It replicates the first, unless ALONE is set. With SPLITS, it stops that for good once it cannot reach the first.
  second:
    image: shop-base
    command:
      - sh
      - -c
      - |
        [ "${ALONE:-}" ] && exec redis-server --protected-mode no
        if [ "${SPLITS:-}" ]; then
          (until redis-cli role | grep -q connected; do sleep 1; done
           while nc -w 2 first 6379 -e true; do sleep 1; done
           redis-cli replicaof no one) &
        fi
        exec redis-server --protected-mode no --replicaof first 6379
    labels: { topology.kubernetes.io/zone: b }
    depends_on: [first]
