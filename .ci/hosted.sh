# Continues the tutorial on pooling with the guide to hosted contracts, and checks its promises.
# pooling.sh sources it while the nodes run. It needs bubblewrap, R and Python.
# shellcheck shell=bash
guide=${BASH_SOURCE[0]%/*}/../docs/guides/hosted-contracts
[[ $(commands "$guide.md") == "$(commands "$guide.zh-CN.md")" ]]
eval "$(commands "$guide.md" | grep -vx pause)"
runner=$!
project=$(basename hosted/*.key .key)

# A command must fail for this reason:  refused REASON COMMAND...
refused() {
  local said
  if said=$("${@:2}" --lang en 2>&1) || [[ $(tr -s '\n ' ' ' <<<"$said") != *"$1"* ]]; then
    echo "$said" >&2 && false
  fi
}

# Queues a script whose lines run only on the real data, and sets `run`:  submit LINES
submit() {
  printf '%s\n' 'import os, socket, sys, time' "rows = open('data/person.csv').readlines()" \
    "if 'DUMMY' in rows[1]: sys.exit()" "$1" >main.py
  run=$(as institute script submit "$project" main.py --title Test | cut -d' ' -f1)
}

review() { medveil script review "$project" "$run" --account "$1.key" "${@:2}"; }
shows() { [[ $(review bo --lang en) == *"$1"* ]]; }
is_listed() { as institute script list "$project" --lang en | grep "^$run .*\[$1"; }
is_withheld() { refused 'nothing of run' as institute script fetch "$project" "$run" --out none; }
has_event() { as regulator audit trail "request/$project" --json | grep "\"$1\""; }
script_runs() { [[ $(pgrep -fc "^sleep 300\.$$") == "$1" ]]; }

# The result is that of R on the unsplit population, and any change to it is noticed.
Rscript - <<'END'
whole <- read.csv("data/whole.csv")
both <- merge(aggregate(glucose ~ patient, whole, mean), aggregate(hba1c ~ patient, whole, mean))
expected <- c(round(coef(lm(hba1c ~ glucose, both)), 4), 1500)
stopifnot(all.equal(unname(expected), read.csv("results/output/fit.csv")$x))
END
echo 0 >>results/output/fit.csv
refused 'was changed' medveil script verify results --genesis net/north/genesis.toml

# The team gets no record or pseudonym, and others get nothing.
refused hosting.runner_only as institute release fetch north/exact --out records
refused access.role as institute project deletions north/exact
refused access.role as east script list "$project"
refused runner.other_node as institute script list "$project" --node http://127.0.0.1:7521
echo 'library(absent)' >missing.R
refused 'no package called' as institute script submit "$project" missing.R --title Test

# A leak is laid to the host, which holds the rows, and not to the team.
receipt=$(grep -rl --include receipt.json hosted-study net/south | head -1)
release=$(basename "${receipt%/*/*}")
names_host() { tr -d ' \n' | grep -E "\"release\":\"$release\"[^{}]*\"recipient\":\"north\"" >/dev/null; }
as south emergency leaked-release "$release" --by owner --dry-run --json | names_host
as south audit trace "${receipt%/*}/person.csv" --dir net/south --out trace.json || (($? == 1))
medveil verify trace.json --genesis net/north/genesis.toml --json | names_host

# A script reaches neither its node nor a key. Copies, links and quoted rows are blocked, and each
# code in the dummy tables has ten patients.
codes=$(tail -n +2 kit/data/condition_occurrence.csv | cut -d, -f14 | sed /^dummy/d | sort -u | xargs)
submit "assert socket.socket().connect_ex(('127.0.0.1', 7511)) != 0
assert not os.path.exists('$PWD/runner.key') and os.system('echo >>data/person.csv') != 0
cells = [line.split(',') for line in open('data/condition_occurrence.csv')]
assert all(len({row[1] for row in cells if row[13] == code}) >= 10 for code in '$codes'.split())
os.system('head data/person.csv >output/head.csv; ln -s ../data/person.csv output/link.csv')
open('output/ok.txt', 'w').write('isolated')
raise ValueError(rows[1])"
eventually shows '== ok.txt'
for file in head.csv link.csv run.log; do
  refused "$file is blocked" review bo --approve "$file"
done

# The author cannot approve, and one refusal stops the run.
refused 'not waiting' review net/institute/keys/administrator --approve ok.txt
review bo --approve ok.txt
review cy --refuse 'Not needed'
is_listed Refused
is_withheld

[[ -z ${BROWSER_FOLDER-} ]] || MEDVEIL_DESK=none NETWORK=$PWD PROJECT=$project \
  "${BASH_SOURCE[0]%/*}/../crates/apps/console/tests/browser/run.sh" "$(command -v medveil)" \
  "$BROWSER_FOLDER" hosted.mjs

# Each limit has its own outcome.
for limit in 'time:seconds = 3:while True: pass' \
  'memory:memory-mb = 100:os.fork(); os.fork(); block = b"x" * 40_000_000; time.sleep(60)' \
  'space:disk-mb = 4:os.system("head -c 1G /dev/zero >output/a.csv")'; do
  IFS=: read -r outcome setting lines <<<"$limit"
  echo "$setting" >"hosted/$project/sandbox.toml"
  submit "$lines"
  eventually shows "ran out of $outcome"
done

# A killed runner leaves neither a script nor plain data.
submit "os.execvp('sleep', ['sleep', '300.$$'])"
eventually script_runs 1
kill -9 "$runner"
eventually script_runs 0
if grep -rl person_id hosted; then exit 1; fi
medveil script serve hosted --account runner.key 2>>runner.txt &
eventually is_listed Interrupted

# A withdrawal at another hospital stops a review, and the next run lacks that patient's rows.
count="print('rows:', len(open('data/condition_occurrence.csv').readlines()))"
submit "$count"
eventually shows '== run.log'
before=$(review bo --approve run.log | sed -n 's/^  rows: //p')
as south consent record withdrawal --record "$(tail -1 data/south-consents.csv | cut -d, -f1)" \
  --form withdrawal --form-of form.pdf --dir net/south
refused '' review cy --approve run.log
eventually is_listed Stopped
is_withheld
submit "$count"
eventually shows '== run.log'
(($(review bo | sed -n 's/^  rows: //p') < before))
for kind in run.started run.approved run.released deletion.attested; do
  eventually has_event "$kind"
done

# The data end with the project. Released results stay.
as institute request cancel "$project"
eventually test -f "hosted/$project/certificate/report.html"
[[ -z $(ls "hosted/$project/private") ]]
as institute script fetch north/exact 1 --out again
