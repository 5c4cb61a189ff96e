#!/usr/bin/env bash
# Measures the figures of docs/benchmarks.md:  benchmarks.sh PROGRAM [SECTION...]
#
# PROGRAM is a release build. The script prints each command with its output and cost, and ends with
# a list of those that failed. The comparisons with other tools have their own scripts, which the
# page names. Needs Linux, GNU time, 20 GB in TMPDIR, and free ports from 7510 to 7551.
# `speed`, `idle` and `ageing` need Python 3.9, and `ageing` needs libfaketime. `enclave` needs
# bubblewrap. `speed` also measures the program in MEDVEIL_BESIDE, which is an absolute path.
set -euo pipefail

# These report CPU time, so other work on the machine disturbs them little.
by_cpu_time=(extracts pooling formats checks quality adult computation delivery)
# These report waiting times and rates, and need an idle machine.
by_wall_time=(speed tables ledger faults consents release referral enclave custody backups streams
  drills soak idle ageing)

section_extracts() {
  local plan
  synthesise 33000
  for plan in hipaa-safe-harbor hipaa-limited-data-set research-cohort gbt-37964-controlled; do
    measure deid 33000 --plan "$plan" --out "$plan"
  done
  synthesise 330000
  measure deid 330000 --plan research-cohort --out tenfold
  measure omop map 330000 --mapping synth --out mapped
}

section_pooling() {
  local hospital
  synthesise 33000
  measure omop map 33000 --mapping synth --out mapped
  for hospital in 1 2 3; do
    measure deid mapped --plan research-cohort --out "release-$hospital"
  done
  measure omop pool release-{1,2,3} --out csv
  measure omop pool release-{1,2,3} --parquet --out parquet
}

section_formats() {
  measure bench fhir --size 300MB
  measure bench hl7 --size 100MB
  measure bench dicom --size 160MB
  measure bench text
}

section_checks() {
  local input plan format patients options=(--key key --memory 64M)
  medveil key new --out key >/dev/null
  for input in csv:10000 csv:100000 fhir:2000 fhir:20000 hl7v2:3000 hl7v2:30000 dicom:100 dicom:1000; do
    format=${input%:*} patients=${input#*:}
    medveil synth --patients "$patients" --seed 1 --formats "$format" --out raw >/dev/null
    for plan in research-cohort hipaa-safe-harbor; do
      medveil review raw --plan "$plan" --schema "$plan.toml" \
        --by steward --set unanswered=keep --confirm all >/dev/null
      measure deid raw --plan "$plan" --schema "$plan.toml" "${options[@]}" --out "$plan"
      measure verify "$plan/receipt.json" --raw raw "${options[@]}"
      rm -r "$plan"*
    done
    rm -r raw
  done
}

section_quality() {
  measure bench scan --recall
  measure bench privacy --patients 1000
  measure bench utility --patients 1000
}

section_adult() {
  local adult=$MEDVEIL_TEST_DATA/tabular/adult columns
  columns=$(head -1 "$adult/adult.csv" | tr -d '\r' | tr ';' ,)
  local anonymize=(anonymize "$adult/adult.csv" --hierarchies "$adult" --threads 1
    --quasi-identifiers "$columns" --model k=5 --suppression 0.02 --out adult.csv --overwrite)
  for _ in {1..21}; do measure "${anonymize[@]}"; done
  measure "${anonymize[@]}" --local
  measure bench anonymize --size 200MB
}

section_computation() {
  local name
  for name in jobs linkage proof settlement; do measure bench "$name"; done
}

section_delivery() {
  synthesise 33000
  start_consortium 4
  medveil review 33000 --schema columns.toml --by Lin --set unanswered=remove --confirm all >/dev/null
  measure_nodes medveil dataset add 33000 --schema columns.toml --label records --dir net/hospital-1
  tail -n +2 33000/patients.csv | cut -d, -f1 | consents >consents.csv
  medveil consent import consents.csv --form-of form.pdf --dir net/hospital-1
  measure_nodes medveil contract publish --label research --template clinical-research \
    --dataset hospital-1/records --plan research-cohort --controls medium --committee hospital-2
  measure_nodes deliver
}

section_speed() {
  python3 -B "$scripts/speed.py" "$program" --data "$MEDVEIL_TEST_DATA" \
    ${MEDVEIL_BESIDE:+--beside "$MEDVEIL_BESIDE"}
}

section_tables() {
  measure bench csv
  measure bench scan
  measure bench synth
  synthesise 600000
  measure assess 600000/visits.csv --quasi-identifiers sex,age,district_code --threads 1
}

section_ledger() {
  measure bench ledger
  measure bench ledger --rate 1500 --seconds 30
  measure bench ledger --nodes 7 --seconds 30
  measure bench ledger --suite sm2 --crypto-suite national --seconds 30
  measure bench ledger --nodes 32 --rate 22 --seconds 30
}

section_faults() {
  measure bench ledger --scenario idle
  measure bench ledger --scenario crash --rate 1500 --seconds 30
  measure bench ledger --scenario down
}

section_consents() {
  local member=(--dir net/hospital-1)
  mkdir patients
  seq -f 'P%08.0f' 1000000 >ids
  { echo patient_id,sex && sed 's/$/,female/' ids; } >patients/patients.csv
  consents <ids >consents.csv
  start_consortium 4
  medveil dataset add patients --label patients "${member[@]}"
  du -sb net/hospital-1
  measure_nodes measure consent import consents.csv --form-of form.pdf "${member[@]}"
  du -sb net/hospital-1
  measure consent record withdrawal --record P00000042 --form v1 --form-of form.pdf "${member[@]}"
  measure consent extract --record P00000042 --out proof.json "${member[@]}"
  du -b proof.json
}

section_release() {
  measure bench release
  measure demo --tour --exit --patients 10000
}

section_referral() {
  local patients record code start
  for patients in 33000 330000; do
    synthesise "$patients"
    start_consortium 1
    medveil dataset add "$patients" --label records --dir net/hospital-1
    medveil contract publish --label care --template referral-exchange --dataset hospital-1/records
    for record in $(seq -f 'P%08.0f' 1 $((patients / 7)) $((patients - 7))); do
      medveil consent record consent --record "$record" --purpose referral --recipient clinic \
        --form v1 --form-of form.pdf --dir net/hospital-1 >/dev/null
      # The node may still be indexing the dataset. Asking again gives the same code.
      eventually medveil care refer --to clinic --record "$record"
      code=$(medveil care refer --to clinic --record "$record" |
        grep -m1 -oE '[0-9A-Z]{4}(-[0-9A-Z]{4}){3}')
      start=$(date +%s%3N)
      measure care open "$code" --json --account net/clinic/keys/administrator.key
      (($(date +%s%3N) - start <= 1000)) ||
        echo "the referral of $record among $patients took over a second" >>"$scratch/failed"
    done
    du -b net/hospital-1/data/care/records/*/index.sqlite
    stop_consortium
  done
}

# The script only prints the time, so the run's other cost is that of decrypting and starting it.
section_enclave() {
  local patients started
  echo 'import time; print("started", time.time_ns() // 10**6)' >main.py
  for patients in 3300 33000 330000; do
    seq "$patients" | awk 'BEGIN { print "patient_id,age,glucose" }
      { printf "P%08d,%d,%.1f\n", $1, 20 + $1 * 7 % 61, 4 + $1 * 13 % 67 / 10 }' >patients.csv
    medveil enclave create "study-$patients" --name Benchmark --purpose Timing >/dev/null
    medveil review patients.csv --plan "study-$patients/plan.toml" --schema "$patients.toml" \
      --by steward --confirm all >/dev/null
    measure enclave load "study-$patients" patients.csv --schema "$patients.toml" --memory 64MB
    medveil enclave invite "study-$patients" --researcher Author >author.code
    medveil enclave invite "study-$patients" --reviewer Reviewer >reviewer.code
    medveil enclave submit "study-$patients" main.py --title Clock --code author.code >/dev/null
    started=$(date +%s%3N)
    measure enclave run "study-$patients"
    medveil enclave review "study-$patients" 1 --code reviewer.code |
      awk -v before="$started" '$1 == "started" { print "=> first line after", $2 - before, "ms" }'
  done
}

section_custody() {
  measure bench vault
}

section_backups() {
  measure bench ledger --scenario backup --blocks 260000
  measure bench ledger --scenario backup --blocks 2600000
}

section_streams() {
  measure bench vitals
  measure bench syndromes
}

section_drills() {
  local drill
  for drill in stolen-key breached-member leaked-release faulty-contract; do
    measure drill run "$drill" --out "$drill"
  done
}

section_soak() {
  measure bench soak --minutes 10
}

section_idle() {
  python3 -B "$scripts/ageing" "$program" idle
}

section_ageing() {
  python3 -B "$scripts/ageing" "$program" years
}

medveil() {
  "$program" --lang en "$@"
}

measure() {
  printf '\n$ medveil %s\n' "$*"
  /usr/bin/time -f '=> %e s wall, %U s user, %S s system, %M kB' "$program" --lang en "$@" 2>&1 ||
    echo "medveil $*" >>"$scratch/failed"
}

# Runs a command, and prints the CPU time and peak memory of each node meanwhile (see proc(5)).
measure_nodes() {
  local node
  local -A before
  for node in "${nodes[@]}"; do
    before[$node]=$(cpu_ticks "$node")
    echo 5 >"/proc/$node/clear_refs"
  done
  "$@"
  for node in "${nodes[@]}"; do
    printf '=> a node: %d ms of CPU time, %d kB\n' \
      $((($(cpu_ticks "$node") - before[$node]) * 1000 / $(getconf CLK_TCK))) \
      "$(awk '$1 == "VmHWM:" { print $2 }' "/proc/$node/status")"
  done
}

cpu_ticks() {
  sed 's/.*) //' "/proc/$1/stat" | awk '{ print $12 + $13 }'
}

# Links an extract of so many patients into the current folder, under that number.
synthesise() {
  [[ -d $scratch/$1 ]] ||
    medveil synth --patients "$1" --seed 1 --formats csv --out "$scratch/$1" >/dev/null
  cp -rl "$scratch/$1" .
}

# Turns patient ids into a table of their consents to research.
consents() {
  echo patient,decision,purpose,date,form
  sed "s/\$/,consent,health-research,$(date -d yesterday +%F),v1/"
}

# Starts so many hospitals' nodes. Later commands act as the first hospital's administrator.
start_consortium() {
  local number port
  {
    echo 'chain = "benchmark"'
    echo "parameters = { min-validators = $1 }"
    echo 'member = ['
    for number in $(seq "$1"); do
      port=$((7500 + 10 * number))
      printf '{ organisation = "hospital-%d", name = "Hospital %d", role = "hospital", ' \
        "$number" "$number"
      printf 'address = "127.0.0.1:%d", http = "127.0.0.1:%d" },\n' "$port" $((port + 1))
    done
    echo '{ organisation = "clinic", name = "Clinic", role = "hospital" },'
    echo '{ organisation = "institute", name = "Institute", role = "research" }]'
  } | medveil network new --members - --out net >/dev/null
  nodes=()
  for number in $(seq "$1"); do
    "$program" node run --dir "net/hospital-$number" 2>"hospital-$number.log" &
    nodes+=($!)
  done
  for number in $(seq "$1"); do eventually medveil node status --dir "net/hospital-$number"; done
  export MEDVEIL_NODE=http://127.0.0.1:7511 MEDVEIL_ACCOUNT=net/hospital-1/keys/administrator.key
  echo 'a form' >form.pdf
}

stop_consortium() {
  kill "${nodes[@]}"
  wait
  rm -r net
}

deliver() {
  local institute=(--account net/institute/keys/administrator.key)
  medveil request submit hospital-1/research --ethics-of form.pdf "${institute[@]}" \
    --title Benchmark --aim 'Time a delivery.' --investigator Institute
  medveil request vote hospital-1/research --applicant institute --approve --reason Synthetic. \
    --account net/hospital-2/keys/administrator.key
  medveil release fetch hospital-1/research --out release "${institute[@]}"
}

program=$(realpath "${1:?usage: benchmarks.sh PROGRAM [SECTION...]}")
scripts=$(realpath "${BASH_SOURCE[0]%/*}")
shift
(($# > 0)) || set -- "${by_cpu_time[@]}" "${by_wall_time[@]}"
for name; do
  declare -F "section_$name" >/dev/null || {
    echo "unknown section \`$name\`; use: ${by_cpu_time[*]} ${by_wall_time[*]}" >&2
    exit 1
  }
done
MEDVEIL_TEST_DATA=$(realpath -m "${MEDVEIL_TEST_DATA:-${BASH_SOURCE[0]%/*}/../../shared/data}")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Not `if section`: a condition would disable `set -e` within the section.
set +e
for name; do
  printf '\n== %s\n' "$name"
  mkdir "$scratch/$name"
  (
    # Stops at the first failure, and then stops the section's nodes.
    # shellcheck source=.ci/tutorial.sh
    source "${BASH_SOURCE[0]%/*}/tutorial.sh"
    cd "$scratch/$name"
    "section_$name"
  )
  (($? == 0)) || echo "the section $name" >>"$scratch/failed"
  rm -rf "${scratch:?}/$name"
done
[[ ! -f $scratch/failed ]] || { printf '\n== failed\n' && cat "$scratch/failed" && exit 1; }
