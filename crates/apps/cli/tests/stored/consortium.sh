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
# A program leaves out what it lacks: before P2 a grant was no project, and before P1 a hospital
# recorded no forms. The script uses the ports 19871 and 19872, and needs bubblewrap and Python.
# shellcheck source=crates/apps/steward/tests/stored/common.sh
source "${BASH_SOURCE[0]%/*}/../../../steward/tests/stored/common.sh"
export MEDVEIL_NODE=http://127.0.0.1:19872
hospital=network/hospital-1
newest=$(newest_plans)
projects=()
declare -A releases

# Acts as a member's administrator:  as MEMBER COMMAND...
as() {
  MEDVEIL_ACCOUNT=network/$1/keys/administrator.key medveil "${@:2}"
}

eventually() {
  local deadline=$((SECONDS + 60))
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS > deadline)); then
      sed '/ INFO /d' node.log >&2
      echo "waited in vain for: $*" >&2
      "$@"
      return
    fi
    sleep 0.5
  done
}

# Before P1, a node trusted local clients, and had no token.
get() {
  local token=$hospital/data/operator.token header=()
  [[ ! -f $token ]] || header=(-H "Authorization: Bearer $(<"$token")")
  curl -fsS "${header[@]}" "$MEDVEIL_NODE/api/v1/$1"
}

# holds ROUTE FILTER
holds() {
  get "$1" | jq -e "$2"
}

# The id of the newest record on a route.
latest() {
  get "$1" | jq -r '.items[0].id'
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
  # Global recoding does not reach k over two joined tables of this size.
  ((newest >= 3)) || rm records/*/patients.csv
}

# Keeps these columns, and shortens the patients' numbers:  narrow FILE COLUMNS
narrow() {
  cut -d, -f"$2" "$1" | sed -E 's/(^|,)P0+/\1/' >narrow.csv
  mv narrow.csv "$1"
}

# Starts the node with January's exports as its datasets.
offer_data() {
  local label issuer=()
  [[ $("$program" dataset add --help) != *--issuer* ]] || issuer=(--issuer hospital)
  mkdir -p february "$hospital/plans"
  for label in records wards; do
    mv "$label/january" "$hospital/$label"
    mv "$label/february" "february/$label"
  done
  if ((newest >= 3)); then
    start
    for label in records wards; do
      as hospital-1 dataset add "$hospital/$label" --label "$label" --dir "$hospital" \
        "${issuer[@]}"
    done
  else
    list_datasets
    start
  fi
  eventually holds datasets '.items | length == 2'
}

# Before P1, the node's folder held the plans, and its settings the datasets.
list_datasets() {
  local label
  cp own.toml "$hospital/plans"
  printf '[releases]\nplans = "plans"\n' >>"$hospital/node.toml"
  for label in records wards; do
    medveil key new --out "$hospital/keys/$label.key"
    printf '%s\n' '[[releases.dataset]]' "label = \"$label\"" "path = \"$label\"" \
      "key = \"keys/$label.key\"" 'patient = "patient_id"' >>"$hospital/node.toml"
  done
}

# Patient 5 objects, and patient 6 has signed nothing.
record_consents() {
  {
    echo patient,decision,purpose,date,until,form
    echo 5,objection,,2025-03-01,,broad-v2
    printf '%s,consent,health-research,2025-03-01,2199-12-31,broad-v2\n' {1..4} {7..150}
  } >consents.csv
  as hospital-1 consent import consents.csv --form-of form.pdf --dir "$hospital"
}

# publish LABEL DATASET OPTION...
publish() {
  local consent=required
  ((newest >= 3)) || consent=opt-out
  as hospital-1 contract publish --label "$1" --template clinical-research --dataset "hospital-1/$2" \
    --committee regulator --min-cohort 20 --term 36500d --access 36000d --consent "$consent" "${@:3}"
}

apply() {
  as institute request submit "hospital-1/$1" --ethics-of approval.pdf
  as regulator request vote "$(latest requests)" --approve
}

# project LABEL DATASET OPTION...
project() {
  publish "$@" --max-risk 0.2
  apply "$1"
  projects+=("$1")
  eventually holds releases ".items | length == ${#projects[@]}"
  releases[$1]=$(latest releases)
}

# Waits for each project's delivery with this number:  fetch_all NUMBER FOLDER
fetch_all() {
  local label
  mkdir "$2"
  for label in "${projects[@]}"; do
    eventually holds "releases/${releases[$label]}" ".version == $1"
    eventually as institute release fetch "${releases[$label]}" --out "$2/$label"
  done
}

# Patient 7 withdraws, so each project has a second delivery, and a deletion to attest.
withdraw() {
  fetch_all 1 replaced
  as hospital-1 consent record withdrawal --record 7 --form withdrawal-v1 --form-of form.pdf \
    --dir "$hospital"
  fetch_all 2 first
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
  local job rules=cell-key
  ((newest >= 3)) || rules=cms
  publish answers records --answers "$rules" --min-hospitals 1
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
  as regulator audit challenge "${releases[${projects[0]}]}" --rows 4
  as regulator audit check "$(latest challenges)"
  as regulator audit challenge "${releases[${projects[-1]}]}" --rows 4
  eventually holds challenges '.items[0].value.answer'
}

record_ledger() {
  local route height
  mkdir ledger
  for route in datasets contracts requests releases jobs challenges; do
    [[ $route == jobs && ! -d answer ]] || get "$route" >"ledger/$route.json"
  done
  height=$(get status | jq .tip.height)
  eventually get "blocks/$height"
  get "blocks/$height" >ledger/block.json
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
  done
  fetch_all 3 second
  stop "$node"
  keep_data second
  rm -r network
  mv stored network
}

found
export_datasets
own_plan >own.toml
offer_data
((newest < 3)) || record_consents

# The tests expect the labels in alphabetical order.
if ((newest >= 4)); then
  project current records --plan research-cohort --controls medium
else
  project current records --plan gbt-37964-controlled
fi
((newest < 6)) || project fifth records --plan research-cohort@5 --controls medium
# From version 5 on, this plan assumes known shifts, and so exceeds the limit.
case $newest in
  6) project limited wards --plan hipaa-limited-data-set@2 ;;
  5) project limited wards --plan hipaa-limited-data-set@4 ;;
  *) project limited wards --plan hipaa-limited-data-set ;;
esac
project own wards --plan own.toml
if ((newest >= 3)); then withdraw; else fetch_all 1 first; fi
((newest < 6)) || host
((newest < 2)) || ask
audit
record_ledger
stop "$node"

find network \( -type s -o -name operator.token \) -delete
find network -path '*/datasets.d/*' -exec sed -i "s|$scratch/$hospital/||" {} +
if ((newest >= 4)); then deliver_february; else rm -r february; fi
rm -rf records wards replaced kit first/*/report.html ./*.{csv,log,pub,json} {members,own}.toml
pack "$apps/cli/tests/stored/consortium-$commit.tar.xz" ./*
