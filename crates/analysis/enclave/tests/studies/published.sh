#!/usr/bin/env bash
# Hosts six published analyses that use the kit's library, and compares their results with the source.
#
#   published.sh MEDVEIL NEW_FOLDER
#
# Needs R with survival, MASS and lme4, and Python with pandas.
set -euo pipefail
here=$(realpath "${0%/*}")
program=$(realpath "$1")
medveil() { "$program" --lang en "$@"; }
mkdir "$2"
cd "$2"
Rscript "$here/sources.R"

for script in pbc.R birthwt.R epil.R lung.py pima.py mgus.py; do
  (
    cd "${script%.*}"
    exec >log.txt 2>&1
    medveil enclave create study --name "${script%.*}" --purpose Replication
    medveil review in --plan study/plan.toml --schema columns.toml --by test --set unanswered=keep \
      --confirm all
    medveil enclave load study in --schema columns.toml
    medveil enclave invite study --researcher a >a
    for person in b c; do medveil enclave invite study --reviewer $person >$person; done
    medveil enclave submit study "$here/$script" --title Replication --code a
    medveil enclave run study
    medveil enclave review study 1 --code b >review.txt
    names=$(sed -n 's/^== \([0-9][^:]*\.csv\).*/\1/p' review.txt | paste -sd,)
    for person in b c; do medveil enclave review study 1 --code $person --approve "$names"; done
    medveil enclave fetch study 1 --out results
    ls results/figures/*.svg
  ) || { tail "${script%.*}/log.txt" >&2 && exit 1; }
done
Rscript "$here/expected.R"
