# What the scripts share that have a released program write an archive. They take the arguments
# PROGRAM and COMMIT, and work in an empty folder.
# shellcheck shell=bash disable=SC2034
set -euo pipefail
program=$(realpath "$1") commit=$2
apps=$(realpath "${BASH_SOURCE[0]%/*}/../../..")
scratch=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$scratch"' EXIT
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
cd "$scratch"

# Runs the program, which is heard only if it fails.
medveil() {
  local said
  said=$("$program" --lang en "$@" 2>&1) || { echo "medveil $*: $said" >&2 && false; }
}

# Whether the help of a command has this text:  offers TEXT COMMAND...
offers() {
  [[ $("$program" --lang en "${@:2}" --help 2>/dev/null) == *"$1"* ]]
}

# The version of the program's current built-in plans.
newest_plans() {
  "$program" plan show hipaa-safe-harbor | sed -n 's/^version = //p'
}

# Each program generates other synthetic patients, so all take theirs from one archive. January has
# the patients 1 to 120, and February has 2 to 150:  export_tables FOLDER
export_tables() {
  mkdir -p "$1"
  tar -xzf "$apps/steward/tests/stored/releases-65757388.tar.gz" -C "$1" january february
}

# The same patients under short numbers. Some visits have the number of a patient, and each has a
# UID:  export_short_keys TABLES FOLDER
export_short_keys() {
  local month
  for month in january february; do
    mkdir -p "$2/$month"
    awk -F, -v OFS=, 'NR > 1 { $1 = substr($1, 2) + 0 } { print $1, $3, $4 }' \
      "$1/$month/patients.csv" >"$2/$month/patients.csv"
    awk -F, -v OFS=, '
      NR == 1 { print "visit_id,patient_id,admission_date,admission_end,glucose,scan_id"; next }
      { patient = substr($2, 2) + 0; visit = patient + 150 * visits[patient]++ }
      { print visit, patient, $14, $15, $18, "1.2.826.0.1.3680043.2.1125.1." visit }' \
      "$1/$month/visits.csv" >"$2/$month/visits.csv"
  done
}

# A plan without `infer`, like the one in docs/guides/write-a-plan.md.
own_plan() {
  cat <<'END'
[plan]
name = "glucose-study"
version = 1
release-model = "controlled"

[[rule]]
match = { kind = "person-name" }
action = { redact = { with = "***" } }

[[rule]]
match = { column = "*_id" }
action = "pseudonymize"

[[rule]]
match = { column = "admission_*" }
action = "shift-date"

[[rule]]
match = { column = "glucose" }
action = "keep"
END
}

# A script for a hosted study. It may print no pseudonym, but a digest shows whether they changed.
counting_script() {
  cat <<'END'
import csv, hashlib
patients = sorted({row["patient_id"] for row in csv.DictReader(open("data/visits.csv"))})
digest = hashlib.sha256(" ".join(patients).encode()).digest()
open("output/patients.txt", "w").write(f"{len(patients)} patients, {digest[0]} {digest[1]} {digest[2]}\n")
END
}

# Deletes all but the data of a release, which is then no delivery to any run beside it.
keep_data() {
  find "$1" -type f \( -name 'receipt.json' -o -name 'report.*' -o -name 'data-dictionary.*' \) -delete
}

# Receipts resemble each other, which xz notices and gzip does not:  pack ARCHIVE PATH...
pack() {
  if grep -rlF "$scratch" "${@:2}"; then
    echo "these files name the folder in which they were made" >&2
    return 1
  fi
  tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - "${@:2}" | xz -9 >"$1"
}
