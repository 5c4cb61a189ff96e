#!/usr/bin/env bash
# Has a released program write `consortium-COMMIT.tar.xz`:  consortium.sh PROGRAM COMMIT
#
# One hospital runs the only node. An institute applies, and a regulator votes and audits. Terms and
# consents last a century, so nothing expires under the tests. The archive has:
#
#   network          the members' folders, after January's deliveries
#   first/LABEL      the delivery that the institute has under each contract
#   february/LABEL   each dataset's next export
#   second/LABEL     the data that the program delivered from that export
#   ledger           what the node listed, by the route's name
#   answer, results  a job's answer and a hosted script's output; `hosted` is the runner's folder
#   *.secret         the keys to the job's answer, and to a challenge that lacks only its verdict
#
# The script uses the ports 19871 and 19872, and needs bubblewrap and Python.
# shellcheck source=crates/apps/steward/tests/stored/common.sh
source "${BASH_SOURCE[0]%/*}/../../../steward/tests/stored/common.sh"
export MEDVEIL_NODE=http://127.0.0.1:19872
hospital=network/hospital-1
projects=()

# Acts as a member's administrator:  as MEMBER COMMAND...
as() {
  MEDVEIL_ACCOUNT=network/$1/keys/administrator.key medveil "${@:2}"
}

eventually() {
  local deadline=$((SECONDS + 180))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { tail node.log >&2 && "$@" && return; }
    sleep 0.5
  done
}

get() {
  curl -fsS -H "Authorization: Bearer $(<"$hospital/data/operator.token")" "$MEDVEIL_NODE/api/v1/$1"
}

# holds ROUTE FILTER
holds() {
  get "$1" | jq -e "$2"
}

start() {
  "$program" node run --dir "$hospital" 2>>node.log &
  node=$!
  eventually holds committee .has_share
}

stop() {
  kill "$1"
  wait "$1" || true
}

found() {
  local member
  {
    printf '%s\n' 'chain = "trial"' 'parameters.min-validators = 1'
    for member in institute:research regulator:regulator hospital-1:hospital; do
      printf '[[member]]\norganisation = "%s"\nname = "%s"\nrole = "%s"\n' \
        "${member%:*}" "${member%:*}" "${member#*:}"
    done
    printf '%s\n' 'address = "127.0.0.1:19871"' 'http = "127.0.0.1:19872"'
  } >members.toml
  medveil network new --members members.toml --out network
  echo "consent form" >form.pdf
  echo "ethics approval" >approval.pdf
}

# Two views of the same patients, under short numbers. Patient 1 stays, so February only adds.
export_datasets() {
  local month table
  export_tables records
  for table in patients visits; do
    grep P00000001 "records/january/$table.csv" >>"records/february/$table.csv"
  done
  export_short_keys records wards
  # Releases in custody are encrypted, so each column costs the archive its full size.
  for month in january february; do
    narrow "records/$month/patients.csv" 1-5,11,14
    narrow "records/$month/visits.csv" 1,2,5,7,14,16,18
  done
}

# Keeps these columns, and shortens the patients' numbers:  narrow FILE COLUMNS
narrow() {
  cut -d, -f"$2" "$1" | sed -E 's/(^|,)P0+/\1/' >narrow.csv
  mv narrow.csv "$1"
}

# Patient 5 objects, and patient 6 has signed nothing.
offer_data() {
  local label
  mkdir february
  for label in records wards; do
    mv "$label/january" "$hospital/$label"
    mv "$label/february" "february/$label"
    as hospital-1 dataset add "$hospital/$label" --label "$label" --dir "$hospital"
  done
  {
    echo patient,decision,purpose,date,until,form
    echo 5,objection,,2025-03-01,,broad-v2
    printf '%s,consent,health-research,2025-03-01,2199-12-31,broad-v2\n' {1..4} {7..150}
  } >consents.csv
  as hospital-1 consent import consents.csv --form-of form.pdf --dir "$hospital"
}

# publish LABEL DATASET OPTION...
publish() {
  as hospital-1 contract publish --label "$1" --template clinical-research --dataset "hospital-1/$2" \
    --committee regulator --min-cohort 20 --term 36500d --access 36000d "${@:3}"
}

apply() {
  as institute request submit "hospital-1/$1" --ethics-of approval.pdf
  as regulator request vote "hospital-1/$1" --applicant institute --approve
}

# project LABEL DATASET OPTION...
project() {
  publish "$@" --max-risk 0.2
  apply "$1"
  eventually has_delivery "$1" first 1
  projects+=("$1")
}

# Fetches a project's delivery, which must have this number:  has_delivery LABEL FOLDER NUMBER
has_delivery() {
  mkdir -p "$2"
  MEDVEIL_ACCOUNT=network/institute/keys/administrator.key \
    "$program" release fetch "hospital-1/$1" --out "$2/$1" --json | jq -e ".version == $3"
}

# Patient 7 withdraws, so each project has a second delivery, and a deletion to attest.
withdraw() {
  local label
  as hospital-1 consent record withdrawal --record 7 --form withdrawal-v1 --form-of form.pdf \
    --dir "$hospital"
  for label in "${projects[@]}"; do
    eventually has_delivery "$label" first 2
  done
}

# A script runs on exact data, and two reviewers release its output.
host() {
  local name runner
  for name in runner bo cy; do
    medveil account new --out "$name.key" --public-out "$name.pub"
    as hospital-1 account add --public-key "$name.pub"
  done
  as hospital-1 contract host --label exact --runner runner.pub --reviewers bo.pub,cy.pub
  publish exact records --hosted
  "$program" script serve hosted --account runner.key 2>runner.log &
  runner=$!
  apply exact
  eventually as institute script kit hospital-1/exact --out kit
  counting_script >main.py
  as institute script submit hospital-1/exact main.py --title Patients
  for name in bo cy; do
    eventually medveil script review hospital-1/exact 1 --approve patients.txt --account "$name.key"
  done
  eventually as institute script fetch hospital-1/exact 1 --out results
  stop "$runner"
}

ask() {
  local job
  publish answers records --answers --min-hospitals 1
  printf '%s\n' 'kind = "table"' 'title = "Glucose by sex"' 'from = "visits"' \
    'by = [{ column = "sex" }]' 'measure = [{ column = "glucose" }]' >query.toml
  as institute job submit query.toml --contract hospital-1/answers --ethics-of approval.pdf
  job=$(basename job-*.secret .secret | cut -d- -f2)
  as regulator request vote "$job" --approve
  cp job-*.secret job.secret
  as institute job fetch "$job" --out answer --wait 3m
  mv job.secret "job-$job.secret"
}

# The first project passes a challenge. The last is challenged too, and has answered.
audit() {
  local releases
  mapfile -t releases < <(get releases | jq -r '.items | reverse | .[].id')
  as regulator audit challenge "${releases[0]}" --rows 4
  as regulator audit check "$(basename challenge-*.secret .secret | cut -d- -f2)"
  as regulator audit challenge "${releases[${#projects[@]} - 1]}" --rows 4
  eventually holds challenges '.items[0].value.answer'
}

record_ledger() {
  local route
  mkdir ledger
  for route in datasets contracts requests releases jobs challenges; do
    get "$route" >"ledger/$route.json"
  done
  get "blocks/$(get status | jq .tip.height)" >ledger/block.json
}

# The node goes on from a copy of its folder.
deliver_february() {
  local label
  cp -a network stored
  for label in february/*; do
    rm -r "${hospital:?}/${label#*/}"
    cp -r "$label" "$hospital"
  done
  start
  eventually holds datasets 'all(.items[]; .version >= 2)'
  for label in "${projects[@]}"; do
    as institute project order "hospital-1/$label"
    eventually has_delivery "$label" second 3
  done
  stop "$node"
  keep_data second
  rm -r network
  mv stored network
}

found
export_datasets
start
offer_data
own_plan >own.toml
# The tests expect the labels in alphabetical order.
project current records --plan research-cohort --controls medium
project fifth records --plan research-cohort@5 --controls medium
project limited wards --plan hipaa-limited-data-set@2
project own wards --plan own.toml
withdraw
host
ask
audit
record_ledger
stop "$node"
find network \( -type s -o -name operator.token \) -delete
sed -i "s|$scratch/$hospital/||" "$hospital"/datasets.d/*.toml
deliver_february
rm first/*/report.html
pack "$apps/cli/tests/stored/consortium-$commit.tar.xz" network first february second ledger answer \
  results hosted main.py query.toml ./*.{key,secret,pdf}
