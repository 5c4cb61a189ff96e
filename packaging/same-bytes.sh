#!/usr/bin/env bash
# Tests that the programs of two platforms release the same bytes:
#
#   same-bytes.sh make PROGRAM FOLDER         runs the guide, and releases other formats
#   same-bytes.sh check PROGRAM FOLDER OTHER  compares FOLDER with what another platform made, and
#                                             verifies the other's receipts
#
# The folders may come from different machines, but from the same year, since ages depend on it.
set -euo pipefail
guide=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)/docs/first-release.md
export LC_ALL=C

medveil() {
  "$program" --lang en "$@"
  # Every platform gets the same key.
  [[ "$1 $2" != "key new" ]] || printf 'medveil-key-v1\n%064d\n' 1234567890 >hospital.key
}

make_releases() {
  eval "$(awk '/^```/ { inside = $0 == "```sh"; next } inside' "$guide")"

  medveil synth --patients 4 --seed 2 --formats fhir,hl7v2,dicom --out clinical
  medveil deid clinical --plan hipaa-safe-harbor --key hospital.key --out formats
  medveil deid extract/visits.csv --plan gbt-37964-controlled --key hospital.key --out national

  # These results depend on the last bits of logarithms and powers.
  local table=(visits.csv --quasi-identifiers 'sex,age,district_code' --json)
  cut -d, -f5,7,11,16 extract/visits.csv >visits.csv
  mkdir figures
  medveil assess "${table[@]}" --population 20000 | sed '/"resources"/,/}/d' >figures/risk.json
  medveil anonymize "${table[@]}" --sensitive diagnosis_code --model k=5 --model entropy-l=2 \
    --metric loss-geometric --suppression 0.05 --out figures/visits.csv
}

# Each run has its own time, and salts its Merkle trees anew. `verify` checks those digests instead.
repeatable_part() {
  sed -E 's/[0-9a-f]{64}//g; s/[0-9-]{10} [0-9:]{5} UTC//' "$1"
}

check_releases() {
  local name key
  for name in extract clinical dictionary.toml delete.csv release second formats national figures; do
    diff -rq -x receipt.json -x report.json -x report.html "$1/$name" "$2/$name"
  done
  for name in {release,second,formats,national}/{receipt.json,report.json,report.html}; do
    [[ -s $1/$name ]] || exit
    diff -U0 -L "$1/$name" -L "$2/$name" <(repeatable_part "$1/$name") <(repeatable_part "$2/$name")
  done
  key=$(realpath "$1/hospital.key")
  cd "$2"
  medveil verify release/receipt.json --raw extract --key "$key"
  medveil verify second/receipt.json
  medveil verify formats/receipt.json --raw clinical --key "$key"
  medveil verify national/receipt.json --raw extract/visits.csv --key "$key"
}

if [[ "${1-} $#" != "make 3" && "${1-} $#" != "check 4" ]]; then
  echo "usage: same-bytes.sh make PROGRAM FOLDER | check PROGRAM FOLDER OTHER" >&2
  exit 2
fi
program=$(realpath "$2")
if [[ $1 == make ]]; then
  mkdir "$3"
  cd "$3"
  make_releases >/dev/null
else
  check_releases "$3" "$4"
fi
