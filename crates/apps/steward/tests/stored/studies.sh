#!/usr/bin/env bash
# Has a released program write `studies-COMMIT.tar.xz`:  studies.sh PROGRAM COMMIT [earlier-plans]
#
# With `earlier-plans`, it also runs the earlier versions of the built-in plans. The archive has
# `exports/KIND/{january,february}`, and a folder for each study:
#
#   key, key.studies   the key, and the study's record after January, if the program keeps one
#   first              January's release
#   second             the data of February's release
#   options            the options of `deid` for both, apart from the key and the study
#   exports            a link to the study's kind of exports
# shellcheck source=crates/apps/steward/tests/stored/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"
newest=$(newest_plans)

# Makes a study's folder, and enters it:  begin NAME EXPORTS
begin() {
  mkdir "$scratch/$1"
  cd "$scratch/$1"
  ln -s "../exports/$2" exports
  tar -xzOf "$apps/steward/tests/stored/releases-65757388.tar.gz" test-key >key
  chmod 600 key
}

# deliver EXPORT OUT OPTION...
deliver() {
  medveil deid "exports/$1" --out "$2" --key key --study heart "${@:3}"
}

# Delivers both months, and puts the record back to where it was between them:  finish OPTION...
finish() {
  echo "$*" >options
  [[ -d first ]] || deliver january first "$@"
  [[ ! -d key.studies ]] || cp -a key.studies record
  deliver february second "$@"
  [[ ! -d record ]] || { rm -r key.studies && mv record key.studies; }
  keep_data second
  rm -f ./*.html first/report.html
}

# A study under a built-in plan, in a folder such as `tables-research-cohort@5`. The steward names no
# version for the newest:  built_in EXPORTS PLAN VERSION
built_in() {
  local plan=$2@$3
  begin "$1-$plan" "$1"
  (($3 < newest)) || plan=$2
  finish --plan "$plan"
}

# A study under the plan that a function prints:  own EXPORTS NAME FUNCTION
own() {
  begin "$1-$2" "$1"
  "$3" >plan.toml
  finish --plan plan.toml
}

images() {
  "$program" plan show "$1" >/dev/null 2>&1 || return 0
  begin "$1" images
  finish --plan "$1"
}

# A study with a confirmed dictionary and increments. Patient 1 was in December's delivery, and
# withdrew before January's.
with_withdrawal() {
  local options=(--plan research-cohort --schema dictionary.toml --exports increments) table
  begin withdrawal increments
  mkdir -p "$scratch"/exports/increments/january
  cp -r ../exports/tables/january exports/december
  cp -r ../exports/tables/february exports/february
  for table in patients visits; do
    grep -v P00000001 "exports/december/$table.csv" >"exports/january/$table.csv"
  done
  medveil review exports/december --plan research-cohort --schema dictionary.toml --by Lin --confirm all
  deliver december december "${options[@]}"
  echo P00000001 >withdrawn.txt
  deliver january first "${options[@]}" --withdrawn withdrawn.txt
  "$program" deliveries --key key --study heart --deletions 2 >deletions.csv
  rm -r december withdrawn.txt
  finish "${options[@]}"
}

# Tables, messages and FHIR resources about 30 patients. The messages know patient 2 by the record
# number first, and patient 3 also by a number that was merged. FHIR has ids of its own.
export_mixed() {
  local month from to
  for month in january february; do
    from=exports/tables/$month to=exports/mixed/$month
    mkdir -p "$to"
    awk -F, 'NR == 1 || $1 <= last' last="$([[ $month == january ]] && echo P00000025 || echo P00000030)" \
      "$from/patients.csv" | cut -d, -f1-5 >"$to/patients.csv"
    awk -F, 'NR == FNR { known[$1]; next } $2 in known' "$to/patients.csv" "$from/visits.csv" |
      cut -d, -f1,2,14,16,18 >"$to/visits.csv"
    awk -F, -f <(messages) "$to"/{patients,visits}.csv >"$to/adt.hl7"
    awk -F, -f <(resources) "$to"/{patients,visits}.csv >"$to/resources.ndjson"
  done
}

messages() {
  cat <<'END'
function message(event, id, patient, numbers, day) {
  printf "MSH|^~\\&|HIS|WARD|||%s||ADT^%s|%s|P|2.5.1||||||UNICODE UTF-8\rEVN||%s\r", day, event, id, day
  printf "PID|1||%s||%s||%s|%s\r", numbers, name[patient], born[patient], sex[patient]
}
FNR == 1 { next }
NR == FNR {
  gsub(/-/, "", $5)
  record[$1] = $2; name[$1] = $3; sex[$1] = $4 == "男" ? "M" : "F"; born[$1] = $5
  next
}
{
  gsub(/-/, "", $3)
  numbers = $2 "^^^HIS^PI~" record[$2] "^^^HIS^MR"
  if ($2 == "P00000002") numbers = record[$2] "^^^HIS^MR~" $2 "^^^HIS^PI"
  is_merged = $2 == "P00000003" && !merges++
  message("A04", $1 "A", $2, is_merged ? "T00000003^^^HIS^PI" : numbers, $3)
  printf "PV1|1|O|||||||||||||||||%s|||||||||||||||||||||||||%s\r", $1, $3
  if (is_merged) { message("A40", $1 "M", $2, numbers, $3); printf "MRG|T00000003^^^HIS^PI\r" }
}
END
}

resources() {
  cat <<'END'
FNR == 1 { next }
NR == FNR {
  printf "{\"resourceType\":\"Patient\",\"id\":\"fhir-%s\",\"birthDate\":\"%s\",", substr($1, 5), $5
  printf "\"identifier\":[{\"system\":\"urn:his\",\"value\":\"%s\"}]}\n", $1
  next
}
{
  printf "{\"resourceType\":\"Encounter\",\"id\":\"%s\",\"status\":\"finished\",", $1
  printf "\"class\":{\"code\":\"AMB\"},"
  printf "\"subject\":{\"reference\":\"Patient/fhir-%s\"},\"period\":{\"start\":\"%s\"}}\n", substr($2, 5), $3
}
END
}

# Other noise on the same values would let the recipient average it away.
own_noisy_plan() {
  own_plan | sed 's/"keep"/{ laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }/'
}

# An own plan for all three formats. Unlike the built-in plans of 0.2, it links a patient's numbers.
own_mixed_plan() {
  "$program" plan show "hipaa-limited-data-set@2" |
    sed 's/^name = "hipaa-limited-data-set"/name = "our-limited-set"/; /^# The rules of Medveil 0.2/,$d'
}

# February has January's image, and a copy that belongs to another patient.
export_images() {
  mkdir -p exports/images/{january,february}
  tar -xzOf "$apps/steward/tests/stored/releases-65757388.tar.gz" raw/images/0001.dcm |
    tee exports/images/{january,february}/0001.dcm |
    LC_ALL=C sed 's/P00000001/P00000002/; s/2\.25\.2026\.1\./2.25.2026.2./g' >exports/images/february/0002.dcm
}

export_tables exports/tables
export_short_keys exports/tables exports/keys
cp -r exports/tables exports/visits
rm exports/visits/*/patients.csv
export_mixed
export_images

oldest=$newest
[[ ${3-} != earlier-plans ]] || oldest=2
for version in $(seq "$oldest" "$newest"); do
  built_in tables hipaa-limited-data-set "$version"
  # Global recoding does not reach k over two joined tables of this size.
  built_in "$( ((version < 3)) && echo visits || echo tables)" gbt-37964-controlled "$version"
  ((version < 4)) || built_in tables research-cohort "$version"
done
for version in $(printf '%s\n' "$oldest" "$newest" | uniq); do
  built_in keys hipaa-limited-data-set "$version"
  built_in mixed hipaa-limited-data-set "$version"
done
own keys own own_plan
own keys noise own_noisy_plan
((newest < 3)) || own mixed own own_mixed_plan
images imaging-research
images dicom-basic
! offers --withdrawn deid || with_withdrawal

cd "$scratch"
pack "$apps/steward/tests/stored/studies-$commit.tar.xz" ./*
