#!/usr/bin/env bash
# Uses an installed program from an empty folder:  try.sh PROGRAM [--no-node]
set -euo pipefail
program=$(realpath "$1")
cd "$(mktemp -d)"
trap 'rm -rf "$PWD"' EXIT
set -x
"$program" synth --patients 200 --seed 1 --out hospital --formats csv
"$program" scan hospital/visits.csv >/dev/null
"$program" key new --out hospital.key
"$program" deid hospital/visits.csv --plan gbt-37964-controlled --key hospital.key --out release
"$program" verify release/receipt.json --raw hospital/visits.csv --key hospital.key
[[ ${2-} == --no-node ]] || "$program" demo --patients 200 --exit
