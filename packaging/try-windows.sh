#!/usr/bin/env bash
# Tests the Windows program under Wine:  try-windows.sh EXE LINUX-PROGRAM NPM-FOLDER [TEST...]
#
# Needs Wine with unixODBC, MinGW, the sources of locales, and what the browser tests need.
# NPM-FOLDER keeps their packages.
set -Eeuo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
exe=$(realpath "$1") linux=$(realpath "$2") npm_folder=$(realpath -m "$3")
shift 3

test_the_program_needs_only_libraries_of_windows() {
  local system='api-ms-win-core-.*|advapi32|bcryptprimitives|kernel32|msvcrt|ntdll|odbc32'
  system+='|shell32|userenv|ws2_32'
  x86_64-w64-mingw32-objdump -p "$exe" >headers
  [[ $(grep -c 'DLL Name' headers) == $(grep -ciE "DLL Name: ($system)\.dll" headers) ]]
  grep -q 'SizeOfStackReserve.*0800000$' headers
}

test_releases_equal_those_of_linux() {
  "$root/packaging/same-bytes.sh" make "$linux" linux
  "$root/packaging/same-bytes.sh" make "$windows" windows
  "$root/packaging/same-bytes.sh" check "$linux" linux windows
  "$root/packaging/same-bytes.sh" check "$windows" windows linux
}

test_packed_tables_and_notes_equal_those_of_linux() {
  local system input
  mkdir -p packed notes/nursing
  cp "$root"/crates/deid/{sheets/tests/visits.xls,run/tests/release-0.1.0/raw/labs.parquet} packed
  gzip <in/patients.csv >packed/patients.csv.gz
  python3 -m zipfile --create packed/export.zip in/diagnoses.csv
  printf '患者张三，电话13812345678。\r\n血糖稳定。\n' >notes/nursing/note.txt
  # A pipe takes no draft, and a rule for each column that leaves confirms a table.
  printf '%s\n' '[plan]' 'name = "own"' 'version = 1' 'release-model = "controlled"' \
    '[[rule]]' 'match.column = "patient_id"' 'action = "pseudonymize"' >own.toml
  for system in linux windows; do
    mkdir "$system"
    for input in packed/*; do
      "${!system}" "${deid[@]}" "$input" --study "$input" --out "$system/$input"
    done
    "${!system}" deid - --plan own.toml --key hospital.key --out "$system/piped" --stdout \
      <in/labs.csv >"$system/piped.csv"
    "${!system}" clean-text notes --out "$system/notes" --explain "$system/why.jsonl"
    rm -r hospital.key.studies
  done
  diff -r -x receipt.json -x 'report.*' -x '*.steward.html' linux windows
  both_verify windows/packed/visits.xls packed/visits.xls
}

# With so little memory, the run holds its temporary files open while it tightens its recoding.
test_a_release_with_little_memory_equals_that_of_linux() {
  local national=(deid large/patients.csv --plan gbt-37964-controlled --key hospital.key --study a)
  "$linux" synth --patients 1200 --seed 1 --formats csv --out large
  "$linux" "${national[@]}" --out linux
  rm -r hospital.key.studies
  "$windows" "${national[@]}" --memory 256K --out windows
  cmp {linux,windows}/patients.csv
  both_verify windows large/patients.csv
}

# Wine stores an ACL as a mode, in which the group gets the rights of the user.
test_secrets_are_private_in_a_public_folder() {
  "$windows" key new --out new.key 2>said
  [[ $(<said) != *warning* ]]
  "$windows" "${deid[@]}" in --out release --crosswalk crosswalk.csv --explain why.jsonl
  "$windows" scan in --write-plan plan.toml
  is_private new.key release release.steward.html crosswalk.csv why.jsonl
  [[ $(stat -c %a plan.toml) == 644 ]]
  echo secret >password
  fails_with 'readable by other users' scan 'odbc:DSN=none;PWD=file:password' --table visits
}

test_reserved_names_are_read_and_released() {
  local plan=hipaa-limited-data-set
  mkdir in/prn
  cp in/labs.csv in/nul.csv
  cp in/labs.csv in/prn/aux.csv
  "$windows" deid in --plan "$plan" --study "$plan" --key hospital.key --out "$plan"
  both_verify "$plan" in
  [[ -s $plan/prn_/aux_.csv ]]
  fails_with 'Windows reserves' key new --out nul.key
  fails_with 'Windows reserves' "${deid[@]}" in --out CON
}

# Wine 8 cannot resolve a path of over 260 characters. So the release's folder stays just below that
# limit, and everything in it is beyond.
test_long_chinese_paths_work() {
  local long out
  long=$(printf '病案 导出-%050d/' 1 2 3 4 5 6)
  out=$(printf '%0*d/发布' $((245 - ${#PWD})) 0)
  mkdir -p "$long" in/outpatient
  mv in/*.csv in/outpatient
  mv in "$long"
  "$windows" key new --out "$long/key"
  for _ in first again; do
    "$windows" "${deid[@]}" "${long//\//\\}in" --out "$out" --overwrite
  done
  both_verify "$out" "$long/in"
}

test_open_files_are_read_but_never_replaced() {
  hold excel in/labs.csv
  "$windows" "${deid[@]}" in --out release
  tell close
  cp -r release before
  hold excel release/labs.csv
  fails_with io.in_use "${deid[@]}" in --out release --overwrite --json
  tell close
  diff -r before release
  hold exclusive in/labs.csv
  fails_with 占用 "${deid[@]}" in --out other --lang zh
  tell close
}

test_an_interrupted_run_leaves_no_data() {
  local event
  "$linux" synth --patients 5000 --seed 1 --formats csv --out large
  gzip large/labs.csv
  for event in ctrl-c close; do
    start console "medveil-steward ${deid[*]} large --out release"
    wait_for compgen -G '.medveil-*/files'
    is_private .medveil-* "$temp"/.medveil-*
    tell "$event" || [[ $event:$? == @(ctrl-c:2|close:2|close:130) ]]
    [[ ! -e release && -z $(find . "$temp" -path '*.partial/*' -type f ! -name lock) ]]
  done
  # The next run removes the empty folders around files that were still open.
  "$windows" "${deid[@]}" in --out release
}

test_a_double_click_opens_a_desk_that_releases() {
  wine reg add 'HKCR\http\shell\open\command' /f /ve /d 'cmd /c echo "%1" >C:\address'
  wine reg delete 'HKCR\http\shell\open\ddeexec' /f || true
  start console medveil-steward
  wait_for test -s "$drive/address"
  MEDVEIL_DESK=$(tr -d '" \r' <"$drive/address") \
    "$root/crates/apps/console/tests/browser/run.sh" "$linux" "$npm_folder" windows.mjs
  is_private "$drive"/users/*/medveil.key "$temp"/.medveil-*
  [[ -n $(find "$temp" -name '*.csv') ]]
  tell close || [[ $? == 130 ]]
  grep -q 'code page 936' screen
  grep -q 请在浏览器中打开此地址 screen
  [[ -z $(find "$temp" -type f ! -name lock) ]]

  rm "$drive/address"
  start console medveil-steward
  wait_for test -s "$drive/address"
  tell ctrl-c
}

both_verify() {
  "$windows" verify "$1/receipt.json" --raw "$2" --key hospital.key
  "$linux" verify "$1/receipt.json" --raw "$2" --key hospital.key
}

fails_with() {
  if "$windows" "${@:2}" &>said; then return 1; fi
  cat said
  grep -q "$1" said
}

is_private() {
  local path
  for path; do [[ $(stat -c %a "$path") == ??0 ]]; done
}

wait_for() {
  for _ in {1..1200}; do
    if "$@"; then return; fi
    sleep 0.1
  done
  return 1
}

# Starts wine/desktop.c on a Chinese Windows.
start() {
  rm -f keyboard screen
  mkfifo keyboard
  env LOCPATH="$work" LC_ALL=zh_CN.UTF-8 wine "$drive/desktop.exe" "$@" <keyboard >screen &
  desktop=$!
  exec {keyboard}>keyboard
}

hold() {
  start "$@"
  wait_for grep -qs open screen
}

tell() {
  echo "$1" >&"$keyboard"
  exec {keyboard}>&-
  wait "$desktop"
}

install_windows() {
  local library=$drive/windows/system32/bcryptprimitives.dll
  mkdir "$WINEPREFIX"
  wineserver --persistent
  wineboot --init
  [[ -e $library ]] ||
    x86_64-w64-mingw32-gcc -shared -o "$library" "$root/packaging/wine/bcryptprimitives.c"
  x86_64-w64-mingw32-gcc -municode -o "$drive/desktop.exe" "$root/packaging/wine/desktop.c"
  cp "$exe" "$drive/medveil-steward.exe"
  printf '#!/bin/sh\nLC_ALL=C.UTF-8 exec wine C:/medveil-steward.exe "$@"\n' >"$windows"
  chmod +x "$windows"
  mkdir "$temp"
  localedef --inputfile zh_CN --charmap UTF-8 "$work/zh_CN.UTF-8"
  wine reg add 'HKCU\Environment' /f /v TMP /d 'C:\Shared Temp'
}

work=$(mktemp -d)
export WINEPREFIX=$work/wine WINEDEBUG=-all LC_ALL=C.UTF-8 DISPLAY=
export WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
drive=$WINEPREFIX/drive_c windows=$work/medveil-steward
temp="$drive/Shared Temp"
deid=(deid --plan hipaa-limited-data-set --key hospital.key --memory 1M)
umask 022
trap 'wineserver --kill || true; rm -rf "$work"' EXIT
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
install_windows >/dev/null

mapfile -t all < <(compgen -A function test_)
(($#)) || set -- "${all[@]}"
for name; do
  echo "-- $name"
  mkdir "$work/$name"
  cd "$work/$name"
  "$linux" synth --patients 10 --seed 1 --formats csv --out in 2>/dev/null
  "$linux" key new --out hospital.key 2>/dev/null
  "$name"
  [[ -z $(find "$temp" . -name '.medveil-*.partial' -o -name '.tmp*') ]]
done
echo "$# tests passed under Wine"
