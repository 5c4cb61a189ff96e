# Lets the full gate resume: a section that passed is recorded with a digest of its inputs. `run` in
# this folder sources this file.
# shellcheck shell=bash

# Sets `all_inputs`, and `code_inputs`, which leaves out the pages that no code names.
digest_inputs() {
  local common named_pages
  common=$(
    rustc -vV
    echo "${languages:?}"
    env | grep -E '^(MEDVEIL_|PROPTEST_|CARGO_PROFILE_|RUST(DOC)?FLAGS=|ONLY=|CHROMIUM=)' |
      grep -vE '^MEDVEIL_TEST_(DATA|FOLDER)=' | sort || true
    find . ! -type d ! -name '*.md' -printf '%p %m %l\n' | sort
    checksums . ! -name '*.md'
    checksums "$MEDVEIL_TEST_DATA"
    checksums "$MEDVEIL_TEST_DATA/../extracts"
  )
  named_pages=$(grep -rhoIE '[[:alnum:]._-]+\.md"' crates | tr -d '"')
  all_inputs=$({ echo "$common" && checksums . -name '*.md'; } | sha256sum)
  code_inputs=$({ echo "$common" && checksums . -name '*.md' | grep -F "$named_pages"; } | sha256sum)
}

# Prints the checksums of a folder's files, if it exists:  checksums FOLDER [FIND-TEST...]
checksums() {
  [[ ! -d $1 ]] || (cd "$1" && find -L . -type f "${@:2}" -exec sha256sum {} + | sort)
}

section_inputs() {
  case $1 in
    tour | browser | simulation | peers | minimal | install) echo "$code_inputs" ;;
    *) echo "$all_inputs" ;;
  esac
}

# `deny` always runs, because advisories change without the sources.
has_passed() {
  [[ $1 != deny ]] && cmp -s "$CARGO_TARGET_DIR/passed/$1" <(section_inputs "$1")
}

record_pass() {
  mkdir -p "$CARGO_TARGET_DIR/passed"
  section_inputs "$1" >"$CARGO_TARGET_DIR/passed/$1"
}

forget_pass() {
  rm -f "$CARGO_TARGET_DIR/passed/$1"
}
