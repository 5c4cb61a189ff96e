# The first process in the sandbox: runs its arguments, and then sends the outputs to the host.
# shellcheck shell=bash

# Bubblewrap passes on whatever the host itself has inherited.
for path in /proc/self/fd/*; do
  descriptor=${path##*/}
  ((descriptor < 3)) || exec {descriptor}>&-
done

# If the machine runs out of memory, the kernel ends the script before any service.
echo 1000 >/proc/self/oom_score_adj

# In a user namespace of its own, a script could mount memory without limit.
if unshare --user true 2>/dev/null; then
  echo "the sandbox could make user namespaces" >&2
  exit 1
fi

# The host sends a line once all inputs are complete.
read -r && echo ready || exit 1

"$@" </dev/null >&2
status=$?

# This is process 1 of its own namespace, so the signal reaches only what the script left running.
(($$ == 1)) && kill -KILL -1 2>/dev/null

if [[ $(stat --file-system --format %a /work) == 0 ]]; then
  printf 'full\0'
else
  printf '%s\0' "$status"
fi

shopt -s nullglob dotglob
[[ ! -L output ]] && cd output || exit 0
for name in *; do
  room=MEDVEIL_OUTPUT_BYTES
  [[ $name != *.rows ]] || room=MEDVEIL_ROWS_BYTES
  if [[ -L $name || ! -f $name || ! -r $name ]]; then
    printf '%s\0other\0' "$name"
  elif size=$(stat --format %s "./$name") && ((size <= ${!room})); then
    printf -v "$room" %d $((${!room} - size))
    printf '%s\0%s\0' "$name" "$size"
    cat "./$name"
  else
    printf '%s\0large\0' "$name"
  fi
done
