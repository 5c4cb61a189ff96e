#!/usr/bin/env bash
# Has a program back up a stored node while it runs, with one file outside the node's folder:
#
#   backup.sh PROGRAM COMMIT
#
# It uses the ports 19871 and 19872.
set -euo pipefail
program=$(realpath "$1") commit=$2
stored=$(realpath "${BASH_SOURCE[0]%/*}")
scratch=$(mktemp -d /tmp/backup.XXXXXX)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$scratch"' EXIT
cd "$scratch"

folder=network/hospital-1
tar -xf "$stored/network-65757388.tar.gz"
echo 'Ada Brook' >network/staff.txt
printf '[releases]\nknown = "../staff.txt"\n' >>"$folder/node.toml"
"$program" node run --dir "$folder" 2>node.log &
until "$program" node status --dir "$folder" >/dev/null 2>&1; do sleep 1; done
"$program" node backup --dir "$folder" --out monday.backup
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - monday.backup |
  xz -9 >"$stored/backup-$commit.tar.xz"
