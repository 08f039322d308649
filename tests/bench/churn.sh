#!/bin/bash
# Loses and adds nodes among 1,000 simulated agents, and checks each verdict.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Node N is in the partitioned zone if N % 3 is 1. Node 1 is a master.
scenario() {
  local title=$1 expected=$2
  shift 2
  "$ZQ_BUILD/bench/fleet" 1000 --fault 12 --max-churn 1% --folder "$folder" "$@" &>"$folder/log"
  echo "== $title"
  local log=$folder/1000-agents/run.log
  sed -nE '/^(PASSED|FAILED|INVALID|INCONCLUSIVE|ABORTED)/,$p' "$log"
  grep -q "^$expected" "$log" || { cat "$folder/log"; exit 1; }
}

scenario "4 die, 3 hang and 3 join on one side" PASSED --die 4,7,10,13 --hang 16,19,22 --join 3
scenario "one dies on each side" INVALID --die 4,5
scenario "a voter's agent dies" INVALID --die 1
scenario "one dies and 10 join" INVALID --die 4 --join 10
