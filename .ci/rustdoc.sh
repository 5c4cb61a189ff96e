#!/usr/bin/env bash
# Runs rustdoc for its lints, and discards the pages. Cargo calls this as RUSTDOC.
#
# In Cargo's shared folder, rustdoc rebuilds the search index of all crates after each one. That
# takes longer than the documentation itself.
set -euo pipefail
pages=$(mktemp -d)
trap 'rm -rf "$pages"' EXIT
arguments=() previous=
for argument; do
  [[ $previous != -o ]] || argument=$pages
  arguments+=("$argument") previous=$argument
done
rustdoc "${arguments[@]}"
