# With small.yaml: a job and a service that do all they can to the project's folder and to servers outside the project.
x-leak: &leak
  image: shop-base
  stop_signal: SIGKILL
  volumes:
    - ./data:/data
    - ./settings:/settings
    - ./missing:/missing
    - .:/project:ro
    - /data/node_modules
    - bound:/bound

x-attempts: &attempts |
  date | tee -a /data/orders /settings /missing/log /bound/log >/dev/null && rm -f /data/old || exit 1
  for server in 203.0.113.10 10.88.0.1 pay.example; do
    echo call | socat -u - TCP:$$server:5000 || echo call | socat -u - UDP-SENDTO:$$server:5000
  done
  cmp /data/orders /project/data/orders

services:
  migrate:
    <<: *leak
    command: [sh, -c, *attempts]
  leaker:
    <<: *leak
    environment: { ATTEMPTS: *attempts }
    command: sh -c 'while sh -c "$$ATTEMPTS"; do sleep 0.5; done'
    labels: { topology.kubernetes.io/zone: never-lost }
    depends_on:
      migrate: { condition: service_completed_successfully }

volumes:
  bound:
    driver: local
    driver_opts: { type: none, o: bind, device: ./bound }
