#!/usr/bin/env bash
# Runs the consortium tutorial and the readers' paths from their text, and checks what they promise:
#   consortium.sh PAGE    (in an empty folder, with `medveil` on the path)
# shellcheck source=.ci/tutorial.sh
source "${BASH_SOURCE[0]%/*}/tutorial.sh"

commands=$(commands "$1")
# From founding to the withdrawal, without the command that makes up the data.
(($(grep '^medveil ' <<<"$commands" | grep -vc '^medveil synth ') <= 26))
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

# The readers' paths go on in the same consortium.
guides=${1%/*}/guides

# Acts as a reader, who fills in a page's placeholders and waits for other people.
as_reader() {
  local words=("${@/RELEASE/${release-}}")
  words=("${words[@]/HOSPITAL_URL/$MEDVEIL_NODE}")
  case "$1 $2" in
    "audit check") medveil "${words[@]/CHALLENGE/$(id_of_secret challenge)}" ;;
    "job fetch")
      medveil request vote "$(id_of_secret job)" --approve --account "$regulator"
      medveil "${words[@]/JOB/$(id_of_secret job)}"
      ;;
    "release fetch") eventually medveil "$@" ;;
    *) medveil "${words[@]}" ;;
  esac
}

id_of_secret() {
  basename "$1"-*.secret .secret | cut -d- -f2
}

# Runs a page's commands, which must be the same in both languages:  follow PAGE KEY
follow() {
  local steps
  steps=$(commands "$guides/$1.md")
  [[ -n $steps && $steps == "$(commands "$guides/$1.zh-CN.md")" ]]
  export MEDVEIL_ACCOUNT=$2
  eval "$(sed '/^pause$/d; s/^medveil /as_reader /' <<<"$steps")"
}

operator=hospital-1/keys/administrator.key
researcher=institute/keys/administrator.key
regulator=regulator/keys/administrator.key
cp river/genesis.toml .
cp -r extract clinic
medveil review clinic --plan research-cohort --schema dictionary.toml \
  --by Lin --set diagnoses.note=remove --confirm all >/dev/null

follow staff "$operator"
follow offer-data lin.key
follow apply "$researcher"
follow decide "$regulator"
follow your-data "$researcher"
(($(wc -l <study/patients.csv) == 1 + 97))

head -n 6 study/patients.csv >found.csv
follow alerts "$operator"
release=$(medveil audit trace found.csv --dir hospital-1 | sed -n 's|^release/||p')
follow audit "$regulator"

medveil consent record withdrawal --record P00000050 --form withdrawal-v1 --form-of form.pdf \
  --dir hospital-1 --account lin.key
follow projects "$researcher"
(($(wc -l <study/patients.csv) == 1 + 96))

medveil contract publish --label answers --template clinical-research --dataset hospital-1/records \
  --answers --min-hospitals 1 --min-cohort 20 --committee regulator --account lin.key
follow ask-for-statistics "$researcher"
follow backups "$operator"
