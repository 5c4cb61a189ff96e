#!/usr/bin/env bash
# Runs the consortium tutorial from its text, and checks what it promises:
#   consortium.sh PAGE SYNTHEA    (in an empty folder, with `medveil` on the path)
set -euo pipefail
trap 'jobs -p | xargs -r kill; wait' EXIT
trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 5 ./*.log >&2' ERR
cp -r "$2" synthea

eventually() {
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { "$@"; return; }
    sleep 0.5
  done
}

# The reader's pause after a block, in which started nodes get ready.
pause() {
  local card
  [[ -n $(jobs -p) ]] || return 0
  for card in */card.toml; do
    eventually medveil node status --dir "${card%/*}"
  done
}

commands=$(awk '/^```/ { if (inside) print "pause"; inside = $0 == "```sh"; next } inside' "$1")
(($(grep -c '^medveil ' <<<"$commands") <= 25))
eval "$commands"

(($(wc -l <release/patients.csv) == 1 + 25))
[[ -s release/conditions.csv ]]
grep -q 'tables omitted.*): procedures' release/report.json
if tail -n +2 synthea/patients.csv | cut -d, -f1 | grep -rlFf - release; then exit 1; fi
if medveil contract freeze hospital-1/research --account anna.key 2>/dev/null; then exit 1; fi
eventually medveil release fetch hospital-1/research --out renewed \
  --account institute/keys/administrator.key
(($(wc -l <renewed/patients.csv) == 1 + 24))
