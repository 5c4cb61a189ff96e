#!/usr/bin/env bash
# Runs the consortium tutorial from its text, and checks what it promises:
#   consortium.sh PAGE    (in an empty folder, with `medveil` on the path)
# shellcheck source=.ci/tutorial.sh
source "${BASH_SOURCE[0]%/*}/tutorial.sh"

commands=$(commands "$1")
# From founding to the withdrawal, without the command that makes up the data.
(($(grep '^medveil ' <<<"$commands" | grep -vc '^medveil synth ') <= 25))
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
