#!/usr/bin/env bash
# Measures how long the report of a large run takes to open in Chromium.
# usage: scripts/bench page [RESULTS.db...]
# It uses the newest run of each file; by default, of those that `scripts/bench fleet` has left.
set -euo pipefail
web=$(dirname "$0")/../../results/report/web
if [ "${1:-}" = --help ]; then exec sed -n '2,4s/^# //p' "$0"; fi
[ $# -gt 0 ] || set -- "$ZQ_BUILD"/bench/fleet-runs/{500,5000}-agents/results.db
for file; do
  [ -f "$file" ] && continue
  echo "cannot read $file; run 'scripts/bench fleet' first" >&2
  exit 1
done
[ -d "$web/node_modules" ] || npm ci --silent --prefix "$web"
exec node "$web/test/bench.mjs" "$ZQ_BUILD/bin/zonequake" "$@"
