#!/usr/bin/env bash
# Runs main.R on data/hospital_{a,b,c}.csv, each at a node of its own, under a hosted contract:
#   pooled.sh MEDVEIL OUTPUTS
set -euo pipefail
trap 'jobs -p | xargs -r kill; wait' EXIT
medveil=$1
export MEDVEIL_NODE=http://127.0.0.1:7611

as() { MEDVEIL_ACCOUNT=net/$1/keys/administrator.key "$medveil" "${@:2}"; }
eventually() {
  local deadline=$((SECONDS + 120))
  until "$@" 2>/dev/null; do
    ((SECONDS < deadline)) || { "$@"; return; }
    sleep 1
  done
}

port=7600
echo 'chain = "replication"' >members.toml
for member in {a,b,c}:hospital board:regulator team:research; do
  printf '[[member]]\norganisation = "%s"\nname = "%s"\nrole = "%s"\n' \
    "${member%:*}" "${member%:*}" "${member#*:}"
  ((port += 10))
  [[ $member == team:* ]] || printf '%s = "127.0.0.1:%s"\n' address $port http $((port + 1))
done >>members.toml
"$medveil" network new --members members.toml --out net
for member in a b c board; do "$medveil" node run --dir net/$member 2>$member.log & done

printf '["*"]\n"*" = ["conditions"]\n' >classes.toml
for hospital in a b c; do
  eventually "$medveil" node status --dir net/$hospital
  "$medveil" review data/hospital_$hospital.csv --schema $hospital-columns.toml --by Lin \
    --set unanswered=keep --confirm all >/dev/null
  as $hospital dataset add data/hospital_$hospital.csv --label registry --dir net/$hospital \
    --schema $hospital-columns.toml --classes classes.toml
  "$medveil" account new --out $hospital.key --public-out $hospital.pub
  as $hospital account add --public-key $hospital.pub
done
as a contract host --label exact --runner a.pub --reviewers b.pub,c.pub
as a contract publish --label exact --hosted --template clinical-research --consent opt-out \
  --dataset {a,b,c}/registry --committee board
for hospital in b c; do as $hospital contract countersign a/exact; done
"$medveil" script serve hosted --account a.key &

as team request submit a/exact --ethics-of main.R
as board request vote a/exact --applicant team --approve
eventually as team script kit a/exact --out kit
as team script submit a/exact ./*.R --title Replication
for key in b.key c.key; do
  eventually "$medveil" script review a/exact 1 --approve "$2" --account $key
done
eventually as team script fetch a/exact 1 --out results
"$medveil" script verify results --genesis net/a/genesis.toml
