#!/usr/bin/env bash
# Runs the operator's guide from its text on separate hosts, and disturbs the consortium under load:
#
#   trial.sh international|national DEB [EARLIER-DEB]    (as root, in an empty folder)
#
# With an earlier package, the members found the consortium with that one, and upgrade later.
# No acknowledged transaction may be lost, and no delivery skipped or doubled.
set -Eeuo pipefail
# Every mount, link, firewall and process of the trial ends with these namespaces.
[[ ${1-} == --inside && $$ == 1 ]] ||
  exec unshare --net --mount --pid --mount-proc --kill-child "$0" --inside "$@"
suite=$2 package=$3 earlier=${4-}
scripts=$(dirname "$(realpath "$0")")
founders=(hospital-1 hospital-2 hospital-3 regulator)
nodes=("${founders[@]}")
proposals=0
umask 022
# shellcheck source=.ci/hosts/hosts.sh
source "$scripts/hosts.sh"

main() {
  # The institute has no node, and hospital-4 joins last.
  step make_hosts "${founders[@]}" institute hospital-4
  step found_consortium
  step refuse_outsiders
  step start_study
  step refer_patient
  step start_load
  step add_delay
  if [[ -n $earlier ]]; then
    step export_evidence earlier.evidence
    for host in "${founders[@]}"; do step upgrade "$host"; done
    step roll_back hospital-1
    step upgrade hospital-1
    step adopt_rules
  fi
  step cut_off_holder
  step cut_off_source
  step freeze_holder
  step refer_patient
  step stop_load
  step check_rest
  step admit_newcomer
  step check_transactions
  step check_deliveries
  step check_capture
  step check_logs
}

step() {
  echo "-- $SECONDS s: $*"
  "$@"
}

# Prints the block ```sh NAME of the guide, which must be the same in both languages.
block() {
  local language texts=()
  for language in md zh-CN.md; do
    texts+=("$(awk -v open='```sh '"$1" '/^```/ { inside = $0 == open; next } inside' \
      "$scripts"/../../docs/guides/{run-a-node,upgrades}.$language)")
  done
  [[ -n ${texts[0]} && ${texts[0]} == "${texts[1]}" ]] && echo "${texts[0]}"
}

# Runs a block with a host's variables. The options go to `medveil node`:  follow HOST BLOCK [OPTIONS]
follow() {
  local commands peer peers=
  commands=$(block "$2" | sed -E "s|medveil node [a-z-]+|& ${3-}|")
  for peer in "${nodes[@]}"; do
    [[ $peer == "$1" ]] || peers+=${peers:+, }${address[$peer]}
  done
  on "$1" member="$1" name="$1" role="${1%-*}" host="$1.example" peers="$peers" \
    timeout 5m bash -euc "$commands" &>>"disks/$1/operator.log"
}

# Runs `medveil` as a member's administrator, over HTTPS. The institute uses the regulator's node.
as() {
  on "$1" MEDVEIL_NODE="https://${1/institute/regulator}.example:7002" \
    MEDVEIL_ACCOUNT="$1/keys/administrator.key" env -C /srv/medveil \
    setpriv --reuid medveil --regid medveil --clear-groups medveil "${@:2}"
}

# Reads from a node as its operator:  api HOST PATH
api() {
  on "$1" curl -fsS -H "Authorization: Bearer $(<"$1/srv/medveil/$1/data/operator.token")" \
    "http://127.0.0.1:7002/api/v1/$2"
}

is_ready() {
  as "$1" node status --dir "$1"
}

# The command must fail, and name the cause:  fails_with PATTERN COMMAND...
fails_with() {
  local output
  ! output=$("${@:2}" 2>&1) && grep -iE "$1" <<<"$output" || { echo "$output" >&2 && false; }
}

install_package() {
  cp "$2" "$1/root/medveil.deb"
  follow "$1" install
}

found_consortium() {
  local host options=
  [[ $suite == international ]] || options="--crypto-suite $suite"
  for host in "${founders[@]}"; do
    install_package "$host" "${earlier:-$package}"
    follow "$host" firewall
    follow "$host" card "$options"
    cp "$host/srv/medveil/$host/card.toml" "regulator/root/$host.toml"
  done
  follow regulator found
  for host in "${!address[@]}"; do
    install -D -m 644 -t "$host/srv/medveil" regulator/root/river/genesis.toml
  done
  for host in "${founders[@]}"; do follow "$host" join; done
  for host in "${founders[@]}"; do eventually is_ready "$host"; done
  install_package institute "${earlier:-$package}"
}

refuse_outsiders() {
  local status=(on institute medveil node status --node)
  fails_with 'timed out|timeout' on institute curl -sS --connect-timeout 1 hospital-1.example:7001
  fails_with 'https' "${status[@]}" http://hospital-1.example:7002
  fails_with 'not valid for' "${status[@]}" "https://${address[hospital-1]}:7002"
  certificate hospital-1 0 >hospital-1/etc/medveil/http.crt
  eventually fails_with expired "${status[@]}" https://hospital-1.example:7002
  certificate hospital-1 90 >hospital-1/etc/medveil/http.crt
  eventually "${status[@]}" https://hospital-1.example:7002
}

# Proposes a measure, and has it approved:  enact MEASURE...
enact() {
  local voter
  ((++proposals))
  as hospital-1 governance propose "$@"
  for voter in hospital-2 regulator; do
    eventually api "$voter" "proposals/$proposals"
    as "$voter" governance vote "$proposals" --approve
  done
}

# Votes a member in by its card.
admit() {
  install -m 644 "$1/srv/medveil/$1/card.toml" "hospital-1/srv/medveil/$1.toml"
  enact admit "$1.toml"
}

adopt_rules() {
  enact change-parameters rules=6 idle-interval-ms=60000
}

# An idle chain makes no block for longer than a stall takes, and its nodes stay ready.
check_rest() {
  local host
  eventually tip_is_older_than 25
  for host in "${founders[@]}"; do is_ready "$host" >/dev/null; done
}

tip_is_older_than() {
  api hospital-1 status | jq -e "now - .tip.time_ms / 1000 > $1"
}

export_evidence() {
  as regulator audit export "release/$(jq -r .release fetched.json)" --out "$1"
}

start_study() {
  as institute node card institute --name Institute --role research --genesis genesis.toml
  admit institute
  echo "a signed paper" | tee {hospital-1,institute}/srv/medveil/paper.pdf >/dev/null
  as hospital-1 synth --patients 60 --seed 1 --formats csv --out extract
  mapfile -t patients < <(tail -n +2 hospital-1/srv/medveil/extract/patients.csv | cut -d, -f1)
  {
    echo patient,decision,purpose,date,form
    printf '%s,consent,health-research,2025-03-01,v1\n' "${patients[@]}"
  } >hospital-1/srv/medveil/consents.csv
  as hospital-1 review extract --schema columns.toml --by Lin --set unanswered=remove --confirm all
  as hospital-1 dataset add extract --schema columns.toml --label records --dir hospital-1 \
    --title "Primary care" --title-zh 基层诊疗记录 --description "Synthetic patients."
  as hospital-1 consent import consents.csv --form-of paper.pdf --dir hospital-1
  as hospital-1 contract publish --label research --template clinical-research \
    --dataset hospital-1/records --controls medium --min-cohort 20 --committee regulator
  as hospital-1 contract publish --label referrals --template referral-exchange \
    --dataset hospital-1/records
  record_form consent "${patients[0]}" --purpose referral --recipient hospital-3
  as institute request submit hospital-1/research --ethics-of paper.pdf --document paper.pdf \
    --title "Care pathways" --aim "Count visits by age." --investigator "Wang Fang"
  eventually as regulator request vote hospital-1/research --applicant institute --approve \
    --reason Proportionate.
  delivery=1
  receive_delivery
}

record_form() {
  as hospital-1 consent record "$1" --record "${@:2}" --form v1 --form-of paper.pdf --dir hospital-1
}

# Each withdrawal must cause exactly one delivery.
withdraw_patient() {
  record_form withdrawal "${patients[delivery]}"
  ((++delivery))
}

receive_delivery() {
  local release=institute/srv/medveil/release
  eventually fetch_delivery
  (($(wc -l <$release/patients.csv) - 1 == ${#patients[@]} - (delivery - 1)))
  ((delivery == 1)) || (($(wc -l <$release/delivery-withdrawn.lst) == delivery - 1))
  as institute verify release/receipt.json
}

fetch_delivery() {
  as institute release fetch hospital-1/research --out release --json >fetched.json &&
    jq -e ".version == $delivery" fetched.json
}

# A doctor reads the patient's name through the node of another hospital.
refer_patient() {
  local code name
  name=$(awk -F, 'NR == 2 { print $3 }' hospital-1/srv/medveil/extract/patients.csv)
  code=$(as hospital-1 care refer --to hospital-3 --record "${patients[0]}" --json | jq -er .code)
  as hospital-3 care open "$code" >referral.txt
  grep -qF "${name:?}" referral.txt
}

# Each founder writes through its own node, and keeps every acknowledgement.
start_load() {
  local host
  writers=()
  for host in "${founders[@]}"; do
    as "$host" account new --out writer.key --capacity staff
    write_notes "$host" >"$host.acknowledged" 2>"disks/$host/writer.log" &
    writers+=($!)
  done
  await_progress "${founders[@]}"
}

write_notes() {
  local answer digest
  until [[ -e stop ]]; do
    digest=$(openssl rand -hex 32)
    if answer=$(as "$1" audit notarise "external/$digest" --details "$digest" \
      --step capture --reason operations --account writer.key --json); then
      echo "${answer//$'\n'/}"
    fi
    sleep 1
  done
}

stop_load() {
  touch stop
  wait "${writers[@]}"
}

acknowledged() {
  wc -l <"$1.acknowledged"
}

has_acknowledged() {
  (($(acknowledged "$1") >= $2))
}

# Waits until each of the hosts has acknowledged a transaction that was sent after this call.
await_progress() {
  local host
  local -A before
  for host; do before[$host]=$(acknowledged "$host"); done
  for host; do eventually has_acknowledged "$host" $((before[$host] + 2)); done
}

cut_off_holder() {
  local before
  cut_off hospital-3
  eventually fails_with 'no_quorum' is_ready hospital-3
  fails_with hospital-3 as hospital-2 node can-stop --dir hospital-2
  before=$(acknowledged hospital-3)
  withdraw_patient
  receive_delivery
  await_progress hospital-1 hospital-2 regulator
  (($(acknowledged hospital-3) == before))
  heal
  await_progress "${founders[@]}"
}

# The source loses its link while it makes a delivery.
cut_off_source() {
  withdraw_patient
  cut_off hospital-1
  eventually fails_with 'no_quorum' is_ready hospital-1
  await_progress hospital-2 hospital-3 regulator
  heal
  receive_delivery
  await_progress "${founders[@]}"
}

# The kernel still accepts connections for a stopped process, which never answers.
freeze_holder() {
  on hospital-3 systemctl kill --signal STOP medveil-node@hospital-3
  withdraw_patient
  fails_with 'timeout|timed out' on institute medveil node status --node https://hospital-3.example:7002
  receive_delivery
  await_progress hospital-1 hospital-2 regulator
  on hospital-3 systemctl kill --signal CONT medveil-node@hospital-3
  await_progress "${founders[@]}"
}

# The delay stays for the rest of the trial.
add_delay() {
  set_delay 50
  withdraw_patient
  receive_delivery
  on institute curl -fsS -o /dev/null -w '%{time_connect}' https://hospital-1.example:7002/healthz |
    jq -e '. >= 0.1' >/dev/null
  await_progress "${founders[@]}"
}

upgrade() {
  cp "$package" "$1/root/medveil.deb"
  replace_program "$1" upgrade
}

roll_back() {
  cp "$earlier" "$1/root/medveil-earlier.deb"
  replace_program "$1" rollback
}

# Follows a block that must leave another program running, with a delivery under way.
replace_program() {
  local before
  before=$(running_program "$1")
  withdraw_patient
  follow "$1" "$2"
  receive_delivery
  await_progress "${founders[@]}"
  [[ $(running_program "$1") != "$before" ]]
}

running_program() {
  cksum <"/proc/$(<"$1/run/node.pid")/exe"
}

admit_newcomer() {
  local host
  nodes+=(hospital-4)
  install_package hospital-4 "$package"
  follow hospital-4 card "--genesis genesis.toml"
  admit hospital-4
  for host in "${nodes[@]}"; do follow "$host" firewall; done
  follow hospital-4 join "--node https://regulator.example:7002"
  eventually is_ready hospital-4
}

# Prints a node's transactions up to a height, one to a line:  transactions HOST HEIGHT
transactions() {
  local page cursor=
  until [[ $cursor == null ]]; do
    page=$(api "$1" "transactions?limit=500${cursor:+&cursor=$cursor}")
    jq -c ".items[] | select(.height <= $2) | [.id, .height, .index, .outcome]" <<<"$page"
    cursor=$(jq -r .next <<<"$page")
  done
}

has_indexed() {
  api "$1" status | jq -e ".indexed >= $2"
}

# Every node has the same chain, with each acknowledged transaction once, where it was promised.
check_transactions() {
  local host height
  height=$(api hospital-1 status | jq -e .tip.height)
  jq -c '[.id, .height, .index, .outcome]' ./*.acknowledged | sort >promised
  for host in "${nodes[@]}"; do
    eventually has_indexed "$host" "$height"
    api "$host" "blocks/$height" | jq -e .digest >"$host.tip"
    cmp "$host.tip" hospital-1.tip
    transactions "$host" "$height" | grep -Ff <(cut -d, -f1 promised) | sort | diff promised -
  done
  echo "all ${#nodes[@]} nodes have all $(wc -l <promised) acknowledged transactions"
}

check_deliveries() {
  local host
  for host in "${nodes[@]}"; do
    api "$host" releases | jq -e "[.items[].versions] == [$delivery]" >/dev/null
  done
  export_evidence release.evidence
  cut_off regulator
  as regulator verify release.evidence --genesis genesis.toml
  [[ -z $earlier ]] || as regulator verify earlier.evidence --genesis genesis.toml
  echo "each of $delivery deliveries arrived once"
}

# Prints the distinct values of fields, as Wireshark decodes them:  captured FILTER FIELD...
captured() {
  local fields=("${@:2}")
  tshark -n -r capture.pcap -d tcp.port==7001-7002,tls -Y "$1" -T fields -E separator=/s \
    "${fields[@]/#/-e}" 2>>tshark.log | sort -u
}

check_capture() {
  cut_off "${!address[@]}"
  captured 'tcp.flags == 0x002' tcp.dstport | diff - <(printf '%s\n' 7001 7002)
  # No patient's name or resident number crossed a link in the clear.
  tail -n +2 hospital-1/srv/medveil/extract/patients.csv | cut -d, -f3,6 | tr , '\n' | grep . >secrets
  (($(grep -acFf secrets capture.pcap || true) == 0))
  [[ $suite == national ]] || return 0

  # Every connection between founders begins with a ClientHello, and agrees on TLS_SM4_GCM_SM3
  # (0x00c6) and curveSM2 (41) of RFC 8998.
  local between="ip.src <= ${address[regulator]} && ip.dst <= ${address[regulator]}"
  captured "$between && tcp.seq == 1 && tcp.len > 0 && tcp.payload[0:2] != 16:03" tcp.stream |
    diff - /dev/null
  captured "$between && tls.handshake.type == 2" tcp.srcport tls.handshake.ciphersuite \
    tls.handshake.extensions_key_share_group | diff - <(printf '%s 0x00c6 41\n' 7001 7002)
  echo "members use SM2, SM3 and SM4 on both ports"
}

# All hosts share one clock, and no key has changed. An outage must not be blamed on either.
check_logs() {
  if grep -E 'panicked|ERROR|clock|other keys' disks/*/node.log; then false; fi
}

report_failure() {
  ((BASHPID == 1)) || return 0
  tail -n 8 disks/*/*.log || true
  echo "failed in ${FUNCNAME[*]:1}, at lines ${BASH_LINENO[*]}"
} >&2

trap report_failure ERR
main
