#!/usr/bin/env bash
# Has a released program write `hosted-COMMIT.tar.xz`:  hosted.sh PROGRAM COMMIT
#
# The archive has the study of docs/guides/host-a-study.md. A patient has withdrawn, run 1 is
# released and fetched into `results`, and run 2 lacks its second approval. The script needs
# bubblewrap and Python.
# shellcheck source=crates/apps/steward/tests/stored/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

export_tables .
cut -d, -f1,2,5,18 january/visits.csv >visits.csv
medveil enclave create heart --name "Heart study" --purpose "Visits by patient"
medveil review visits.csv --plan heart/plan.toml --schema dictionary.toml --by Lin --confirm all
medveil enclave load heart visits.csv --schema dictionary.toml
"$program" enclave invite heart --researcher "Ada Wu" >ada.code
"$program" enclave invite heart --reviewer "Bo Li" >bo.code
"$program" enclave invite heart --reviewer "Cy Ma" >cy.code
echo P00000007 >withdrawn.txt
medveil enclave withdraw heart withdrawn.txt

counting_script >main.py
for run in 1 2; do
  medveil enclave submit heart main.py --title "Patients" --code ada.code
  medveil enclave run heart
  medveil enclave review heart "$run" --code bo.code --approve patients.txt
done
medveil enclave review heart 1 --code cy.code --approve patients.txt
medveil enclave fetch heart 1 --out results
pack "$apps/steward/tests/stored/hosted-$commit.tar.xz" heart heart.key ./*.code results main.py \
  dictionary.toml visits.csv
