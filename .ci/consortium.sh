#!/usr/bin/env bash
# Runs the consortium tutorial from its text, and checks what it promises:
#   consortium.sh PAGE    (in an empty folder, with `medveil` on the path)
set -euo pipefail
trap 'jobs -p | xargs -r kill; wait' EXIT
trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 5 ./*.log >&2' ERR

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
# From founding to the withdrawal, without the command that makes up the data.
(($(grep '^medveil ' <<<"$commands" | grep -vc '^medveil synth ') <= 25))
eval "$commands"

(($(wc -l <release/patients.csv) == 1 + 98))
[[ -s release/diagnoses.csv ]]
# No patient's id or resident number is released.
if tail -n +2 extract/patients.csv | cut -d, -f1,6 | tr , '\n' | grep . | grep -rlFf - release; then
  exit 1
fi
if medveil contract freeze hospital-1/research --account anna.key 2>/dev/null; then exit 1; fi

# The last step shows its commands after prompts. The first succeeds once the delivery is made.
eval "$(sed -n 's/^\$ medveil /eventually medveil /p; s/^\$ //p' "$1")"
(($(wc -l <release/patients.csv) == 1 + 97))
(($(wc -l <release/delivery-withdrawn.lst) == 1))
