#!/usr/bin/env bash
# Has a released program write the archives that the tests in the modules `stored` open:
#
#   store.sh PROGRAM COMMIT STUDY-PLAN [national]
#
# STUDY-PLAN is the built-in plan of a study with two deliveries. The script prints the start of the
# third block's digest, which the test of the network needs. It uses the ports 19871 and 19872.
set -euo pipefail
program=$(realpath "$1") commit=$2 study_plan=$3 suite=${4-}
apps=$(realpath "${BASH_SOURCE[0]%/*}/../../..")
scratch=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$scratch"' EXIT
cd "$scratch"

store_releases() {
  local plan
  tar -xzf "$apps/steward/tests/stored/releases-52e9655f.tar.gz" raw test-key
  for plan in hipaa-limited-data-set hipaa-safe-harbor; do
    medveil deid raw --plan "$plan" --key test-key --out "$plan"
  done
}

# The archive gets the study's record as it was between the two deliveries.
store_study() {
  local options=(--plan "$study_plan" --schema dictionary.toml --key test-key --study heart)
  make_exports
  echo 'version = 1' >dictionary.toml
  if "$program" review --help | grep -q -- --confirm; then
    rm dictionary.toml
    medveil review january --plan "$study_plan" --schema dictionary.toml --by steward --confirm all
  fi
  medveil deid january "${options[@]}" --out first
  cp -a test-key.studies record
  medveil deid february "${options[@]}" --out second
  rm -r test-key.studies
  mv record test-key.studies
}

# February lacks January's first patient, and has 30 new ones.
make_exports() {
  local table
  medveil synth --patients 150 --seed 1 --formats csv --out all
  mkdir january february
  for table in patients visits; do
    with_patients 1 120 "$table" >"january/$table.csv"
    with_patients 2 150 "$table" >"february/$table.csv"
  done
}

with_patients() {
  head -1 "all/$3.csv"
  grep -Ff <(tail -n +2 all/patients.csv | sed -n "$1,$2p" | cut -d, -f1) "all/$3.csv"
}

# The node is killed, so its folder is as after a power failure.
store_network() {
  local folder=network/hospital-1 node
  {
    echo 'chain = "trial"'
    [[ -z $suite ]] || echo "crypto-suite = \"$suite\""
    echo 'parameters.min-validators = 1'
    printf '%s\n' '[[member]]' 'organisation = "hospital-1"' 'name = "hospital-1"' \
      'role = "hospital"' 'address = "127.0.0.1:19871"' 'http = "127.0.0.1:19872"'
  } >members.toml
  medveil network new --members members.toml --out network
  cp raw/labs.parquet "$folder"
  "$program" node run --dir "$folder" 2>node.log &
  node=$!
  until medveil node status --dir "$folder" 2>/dev/null; do sleep 1; done
  export MEDVEIL_NODE=http://127.0.0.1:19872 MEDVEIL_ACCOUNT=$folder/keys/administrator.key
  medveil dataset add "$folder/labs.parquet" --label labs --dir "$folder"
  curl -fsS -H "Authorization: Bearer $(<"$folder/data/operator.token")" \
    "$MEDVEIL_NODE/api/v1/blocks/3?after=3" | jq -r '.digest[:16]'
  kill -KILL "$node"
  wait "$node" 2>/dev/null || true
  find "$folder" \( -type s -o -name operator.token \) -delete
  sed -i "s|$scratch/$folder/||" "$folder"/datasets.d/*.toml
}

medveil() {
  "$program" --lang en "$@" >/dev/null
}

# pack ARCHIVE PATH...
pack() {
  tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - "${@:2}" | gzip -9n >"$1"
}

store_releases
store_study
pack "$apps/steward/tests/stored/releases-$commit.tar.gz" raw test-key* \
  hipaa-{limited-data-set,safe-harbor} january february dictionary.toml first second/*.csv
store_network
pack "$apps/cli/tests/stored/network-$commit.tar.gz" network/hospital-1
