#!/usr/bin/env bash
# Measures how soon aimed cuts find a doubled order, beside cuts at random times.
# usage: scripts/bench cuts [CUTS]
# An application repeats its transaction after any error. It first gets CUTS (default: 1000) random cuts without
# zonequake, which gives the chance that a failover finds the flaw. Then `failover` loses each message, also of a sound
# journey with 20 and with 200 exchanges. Needs root and `scripts/setup apps docker-compose`.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
[ -v IN_ENGINE ] || IN_ENGINE=yes exec "$here/../compose/engine" "$0" "$@"
cuts=${1:-1000}
cd "$(mktemp -d -p /run)"
export PATH=$ZQ_BUILD/bin:$PATH XDG_STATE_HOME=$PWD ZONEQUAKE_DB=$PWD/zonequake.db

# The image has only what this machine's /usr lacks.
mkdir -p image/{etc,usr} && mkdir -m 1777 image/tmp && ln -s usr/{bin,lib,lib64} image/
echo shop:x:999:999::/tmp:/bin/sh >image/etc/passwd
tar -c -C image . | docker import - bare >/dev/null
cp "$here/cuts/orders.py" .
cat >db.sh <<END
cd $(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
./initdb -N -A trust --wal-segsize=1 /tmp/d && echo 'host all all all trust' >>/tmp/d/pg_hba.conf
echo 'CREATE TABLE flawed (name text); CREATE TABLE sound (name text UNIQUE)' | ./postgres --single -D /tmp/d postgres
exec ./postgres -D /tmp/d -h '*' -k /tmp
END
cat >compose.yaml <<'END'
name: cuts
x-all: &all { image: bare, user: shop, stop_signal: SIGKILL, volumes: ["/usr:/usr:ro", "./db.sh:/db.sh:ro", "./orders.py:/orders.py:ro"] }
services:
  db: { <<: *all, command: sh /db.sh, healthcheck: { test: [CMD, bash, -c, ": </dev/tcp/db/5432"], interval: 1s, retries: 60 } }
  web: { <<: *all, command: "python3 /orders.py serve ${ORDERS:-}", depends_on: { db: { condition: service_healthy } } }
END
cat >orders.toml <<'END'
[[service]]
name = "orders"
step = [{ http = "http://web:8000/{unique}", method = "POST", read_back = { http = "http://web:8000/{unique}", found = ".body.copies" } }]
END

# timed ORDERS FAULT CODES: prints the seconds of a run, which must end with one of those exit codes.
timed() {
  local began=$SECONDS code=0
  ORDERS=$1 zonequake failover orders.toml --fault "$2" >output 2>&1 </dev/null || code=$?
  [[ $code =~ ^($3)$ ]] || { cat output >&2 && return 1; }
  echo $((SECONDS - began))
}

doubled=$(docker compose --progress quiet run --rm -T web python3 /orders.py random "$cuts")
docker compose --progress quiet down
by_clock=$(timed "flawed 3" same-address '0|1')
aimed=$(timed "flawed 3" lost-message 1)
# If no cut has doubled an order, the next one might have.
expected=$((by_clock * cuts / (doubled > 0 ? doubled : 1)))
echo "random: $doubled of $cuts cuts doubled an order; at $by_clock s for a failover, that is one in $expected s"
echo "aimed:  found in $aimed s, which is $((expected / aimed)) times as fast"
usual=$(timed "sound 20" lost-message 0)
echo "a journey with 20 exchanges: $usual s"
large=$(timed "sound 200" lost-message 0)
echo "a journey with 200 exchanges: $large s, which is $(awk "BEGIN { printf \"%.1f\", $large / $usual }") times as long"
