#!/usr/bin/env bash
# Installs a package with dpkg, uses it, upgrades it and removes it:  try-deb.sh DEB [--here]
#
# A node's data and settings must outlast all of it. Everything happens in a fresh root folder.
# With --here it happens in this system, which should be one to throw away, such as a container.
set -euo pipefail
deb=$(realpath "$1")
scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
scratch=$(mktemp -d)
node=
trap '[[ -z $node ]] || kill "$node"; rm -rf "$scratch"' EXIT
trap 'echo "FAILED: $BASH_COMMAND" >&2' ERR

if [[ ${2-} == --here ]]; then
  root='' dpkg=(dpkg)
else
  root=$scratch/root
  mkdir -p "$root"/{etc,var/lib/dpkg/{info,updates}}
  touch "$root"/{etc/{passwd,group},var/lib/dpkg/status}
  # The folder has neither a C library nor a shell: those of this system serve.
  dpkg=(dpkg --root "$root" --log /dev/null "--force-depends,script-chrootless,not-root,bad-path")
fi
program=$root/usr/bin/medveil
folder=$root/srv/medveil/trial/hospital-1

# Runs dpkg, and shows what it says only if it fails.
package() {
  "${dpkg[@]}" "$@" >"$scratch/dpkg.log" 2>&1 || { cat "$scratch/dpkg.log" >&2 && false; }
}

# Starts the node, and waits until its chain is higher than `height`, which is then set.
start() {
  local now
  "$program" node run --dir "$folder" 2>"$scratch/node.log" &
  node=$!
  for _ in {1..300}; do
    if "$program" node status --dir "$folder" --json >"$scratch/status" 2>/dev/null; then
      now=$(sed -nE 's/.*"height": *([0-9]+).*/\1/p' "$scratch/status" | sed -n 1p)
      ((now <= height)) || { height=$now && return; }
    fi
    kill -0 "$node" || break
    sleep 0.3
  done
  cat "$scratch/node.log" >&2 && false
}

stop() {
  kill "$node"
  wait "$node"
  node=
}

# The node's files, with their owners, rights and digests.
files() {
  find "$folder" -printf '%p %U %m\n' -type f -exec sha256sum {} \; | sort
}

package --install "$deb"
package --listfiles medveil
for file in lib/systemd/system/medveil-{node,enclave,runner}@.service \
  share/doc/medveil/{LICENSE,NOTICE,SCOWL-COPYRIGHT,copyright,licences.gz,docs/first-release.md} \
  share/man/{,zh_CN/}man1/medveil-deid.1.gz share/bash-completion/completions/medveil \
  share/medveil/plans/hipaa-safe-harbor.toml; do
  grep -qFx "/usr/$file" "$scratch/dpkg.log"
done
! command -v useradd >/dev/null || grep -q '^medveil:' "$root/etc/passwd"
! command -v useradd >/dev/null || grep -q '^medveil-enclave:' "$root/etc/passwd"
"$scripts/try.sh" "$program"

# Below the ports that the system gives out.
port=$((20000 + RANDOM % 10000))
mkdir -p "$root/srv/medveil"
"$program" network new --members - --out "$(dirname "$folder")" >/dev/null 2>&1 <<END
chain = "trial"
parameters = { min-validators = 1 }

[[member]]
organisation = "hospital-1"
name = "hospital-1"
role = "hospital"
address = "127.0.0.1:$port"
http = "127.0.0.1:$((port + 1))"
END
echo '# A setting of this hospital.' >>"$folder/node.toml"
height=0
start
stop
before=$(files) first=$height

# The same files under a higher version.
dpkg-deb --raw-extract "$deb" "$scratch/next"
sed -i 's/^Version: .*/&+next/' "$scratch/next/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$scratch/next" "$scratch/next.deb" >/dev/null
package --install "$scratch/next.deb"
package --status medveil
grep -q '^Version: .*+next$' "$scratch/dpkg.log"
diff <(echo "$before") <(files)
start
stop
echo "the upgrade kept the node's files, and its chain went on from height $first to $height"

before=$(files)
package --purge medveil
[[ ! -e $program ]]
diff <(echo "$before") <(files)
echo "the removal kept them too"
