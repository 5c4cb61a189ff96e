#!/usr/bin/env bash
# Tests the pages in a real browser:  run.sh MEDVEIL FOLDER [FILE...]
#
# MEDVEIL is the program, and FOLDER keeps the npm packages for the next run. Needs node, npm and
# Chromium, which is found as $CHROMIUM or on the path. A consortium of seven nodes runs meanwhile.
#
#   FILE          the test files; by default all
#   ONLY          a pattern for the names of tests
#   LANGS         the languages of tasks; by default "en zh"
#   SHOTS         a folder for screenshots of every page
#   TIMEOUT_MS    how long to wait for a label
#   MEDVEIL_DEMO  a demo folder to keep and reuse, with the same PORT
#   MEDVEIL_DESK  the address of a running desk, for files that need no consortium
#   DEMO_LANG     the language of the demo's sample content
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
program=$(realpath "$1")
mkdir -p "$2"
packages=$(realpath "$2")
shift 2
export CHROMIUM=${CHROMIUM:-$(command -v chromium-headless-shell || command -v chromium ||
  command -v chromium-browser || command -v google-chrome || true)}
[[ -n $CHROMIUM ]] || { echo "Chromium is not on the path; CHROMIUM may name it" >&2; exit 1; }

cp "$here/package.json" "$here"/*.mjs "$packages/"
if [[ ! -L $packages/node_modules ]] && ! npm ls --prefix "$packages" --silent >/dev/null; then
  PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD=1 npm install --prefix "$packages" --no-audit --no-fund --silent
fi

# The scripts of the pages say their types in JSDoc.
"$packages/node_modules/.bin/tsc" --project "$here/../../../../base/web/assets"

run_tests() {
  cd "$packages"
  TMPDIR=$folder node --test --test-concurrency=1 --test-reporter=spec \
    ${ONLY:+"--test-name-pattern=$ONLY"} "${@##*/}"
}

folder=$(mktemp -d)
if [[ -n ${MEDVEIL_DESK-} ]]; then
  trap 'rm -rf "$folder"' EXIT
  MEDVEIL=$program run_tests "$@"
  exit
fi

port=${PORT:-$(((RANDOM % 200) * 10 + 21000))}
export MEDVEIL=$program MEDVEIL_DEMO=${MEDVEIL_DEMO:-$folder/demo}
export MEDVEIL_URL=http://localhost:$port
"$program" --lang "${DEMO_LANG:-en}" demo --dir "$MEDVEIL_DEMO" --patients 300 --port "$port" \
  >"$folder/log" 2>&1 &
demo=$!
trap 'kill -INT "$demo" 2>/dev/null; wait "$demo" 2>/dev/null || true; rm -rf "$folder"' EXIT
# The link comes first, and this hint when the sample content is complete.
until grep -qs Ctrl-C "$folder/log"; do
  kill -0 "$demo" 2>/dev/null || { cat "$folder/log" >&2; exit 1; }
  sleep 0.2
done
MEDVEIL_START=$(grep -o -m1 'http://localhost:.*' "$folder/log")
if grep -A5 'content is incomplete\|示例内容不完整' "$folder/log" >&2; then exit 1; fi

(($#)) || set -- "$here"/*.test.mjs
MEDVEIL_START=$MEDVEIL_START run_tests "$@"
