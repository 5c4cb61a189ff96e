#!/usr/bin/env bash
# Runs the tutorial on pooling from its text, and checks what it promises:
#   pooling.sh PAGE    (in an empty folder, with `medveil` and `sqlite3` on the path)
# shellcheck source=.ci/tutorial.sh
source "${BASH_SOURCE[0]%/*}/tutorial.sh"

# Each start of the program is listed, so loops and retries count.
mkdir counter
cat >counter/medveil <<END
#!/bin/sh
echo "\$1 \$2" >>"$PWD/commands.txt"
exec "$(command -v medveil)" "\$@"
END
chmod +x counter/medveil
PATH=$PWD/counter:$PATH
eval "$(commands "$1")"
PATH=${PATH#*:}

# From nothing to the pooled delivery, without making up the data and without this script's pauses.
count=$(grep -v '^synth \|^node status' commands.txt | awk '/^release fetch/ { n = NR } END { print n }')
((count <= 25))
grep -q "run .medveil. $count times" "$1"

# No hospital's release is a draft.
(($(grep -l '"draft": false' study/*/omop/report.json | wc -l) == 3))

# A command must fail, and say this:  fails_with TEXT COMMAND...
fails_with() {
  local said
  ! said=$("${@:2}" --lang en 2>&1) && [[ $(tr -s '\n ' ' ' <<<"$said") == *"$1"* ]]
}

# The short ways approve no other quotas, and record no forms for another hospital or issuer.
fails_with 'other quotas' as east contract countersign north/pooled --approve-quota east=1000
add=(dataset add data/east --label more --dir net/east --consents data/east-consents.csv)
fails_with 'owns this folder' as north "${add[@]}" --issuer hospital
fails_with 'who issues the patient numbers' as east "${add[@]}"
fails_with "another system's numbers" as east "${add[@]}" --issuer laboratory

# The cohort, the intervals and the regression are those of the unsplit population.
(($(wc -l <whole.txt) == 3))
diff whole.txt pooled.txt
[[ $(tail -1 whole.txt) == "$(sqlite3 <<'END'
.import --csv answer/answer.csv answer
SELECT 'regression', group_concat(printf('%.4f', coefficient), '|') FROM answer;
END
)" ]]

# Each patient is one person, and all keys of the model hold.
tables=(person care_site provider concept observation_period condition_occurrence measurement)
broken=$({
  for table in "${tables[@]}"; do
    echo ".import --csv study/omop-5.4/$table.csv $table"
    echo "SELECT '$table' FROM $table GROUP BY ${table}_id HAVING count(*) > 1;"
  done
  echo "SELECT 'persons' WHERE (SELECT count(*) FROM person) <> 1500;"
  for key in person.care_site {observation_period,condition_occurrence,measurement}.person \
    {condition_occurrence,measurement}.provider; do
    echo "SELECT '$key' FROM ${key%.*} WHERE ${key#*.}_id NOT IN (SELECT ${key#*.}_id FROM ${key#*.});"
  done
} | sqlite3 -bail)
[[ -z $broken ]]
(($(find study/omop-5.4/about/receipts -name '*.json' | wc -l) == 3))

# The catalogue states the unmapped shares.
[[ $(as institute dataset describe north/omop --lang en) == *'measurement (LOINC): 0 % unmapped'* ]]

# No patient's id, name or identity number is delivered.
if tail -n +2 data/north/患者.csv | cut -d, -f1-3 | tr , '\n' | grep . | grep -rlFf - study --include '*.csv'; then
  exit 1
fi

# A fetch that fails for one hospital keeps the pooled tables, and says that they are outdated.
cp -r study/omop-5.4 before
rm study/east/omop/receipt.json
if as institute release fetch north/pooled --out study --lang en 2>fetch.txt; then
  exit 1
fi
grep -q 'omop-5.4: not updated' fetch.txt
diff -r before study/omop-5.4

# shellcheck source=.ci/hosted.sh
[[ -z ${HAS_SANDBOX-} ]] || source "${BASH_SOURCE[0]%/*}/hosted.sh"
