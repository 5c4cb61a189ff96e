# The gate's own copy of the sources, and its own build. `run` in this folder sources this file.
# shellcheck shell=bash
#
# Cargo judges sources by their modification times, and gives the crates of all checkouts the same
# file names. A fresh clone is therefore compiled again in full, and an old checkout may be served
# the code of another. Neither happens in a target folder that only one copy ever builds into.

# Copies the checkout to TARGET/ci/source, and continues there, building in TARGET/ci/target. Holds
# a lock on descriptor 9:  enter_build_folder TARGET
enter_build_folder() {
  local folder=$1/ci
  have rsync || debian rsync
  mkdir -p "$folder"
  exec 9>"$folder/lock"
  flock --nonblock 9 || { echo "waiting for another gate in $folder" && flock 9; }
  CARGO_TARGET_DIR=$(CARGO_TARGET_DIR=$folder/target target_folder)
  [[ $CARGO_TARGET_DIR == "$folder/target" ]] || fail "cannot build in $folder"
  copy_dependencies "$1/debug" "$CARGO_TARGET_DIR/debug"
  forget_future_builds
  # Without --times, a changed file gets the current time, and an equal one keeps its own.
  rsync --recursive --links --perms --checksum --delete --force --filter='hide /.git' \
    --filter="hide,/ $1" --filter='dir-merge,-s .gitignore' ./ "$folder/source"
  cd "$folder/source" || exit
  # This is a part of each crate's hash, so it must be the same in all runs.
  export CARGO_INCREMENTAL=0
}

# Starts the first build with the third-party crates that a developer has compiled. Their sources
# never change, unlike those of the workspace:  copy_dependencies FROM TO
copy_dependencies() {
  [[ -d $1/build && ! -e $2 ]] || return 0
  echo "copying compiled dependencies from $1"
  rm -rf "$2.partial"
  if flock "$1/.cargo-build-lock" rsync --archive --hard-links --exclude='/build/medveil*' \
    "$1/build" "$2.partial"; then
    mv "$2.partial" "$2"
  else
    rm -rf "$2.partial"
  fi
}

# After the clock was set back, a build would seem newer than the changes that follow it.
forget_future_builds() {
  local build
  for build in "$CARGO_TARGET_DIR"/{*,*/*}/build; do
    [[ ! -d $build || -z $(find "$build" -newermt now -print -quit) ]] || rm -rf "$build"/medveil*
  done
}
