# What the scripts that run a tutorial from its text have in common.
# shellcheck shell=bash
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

is_running() {
  medveil node status --dir "$(dirname "$(find . -path "*/$1/node.toml")")"
}

# The reader's pause after a block, in which started nodes get ready. Each node writes a log that
# is named after its folder.
pause() {
  local log
  [[ -n $(jobs -p) ]] || return 0
  sleep 1
  for log in *.log; do
    eventually is_running "${log%.log}"
  done
}

# The shell blocks of a page, with a pause after each.
commands() {
  awk '/^```/ { if (inside) print "pause"; inside = $0 == "```sh"; next } inside' "$1"
}
