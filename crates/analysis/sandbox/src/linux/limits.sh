# Runs in a user and a mount namespace of its own, and sets the limits that bubblewrap before 0.8
# cannot. Its arguments are two sizes in bytes, and bubblewrap's command line.
# shellcheck shell=bash
set -e

# Bubblewrap takes two user namespaces, and so leaves the script none.
echo 2 >/proc/sys/user/max_user_namespaces

# Every system has /sys, and the sandbox needs nothing of it.
mount -t tmpfs tmpfs /sys
mkdir /sys/shm /sys/work
mount -t tmpfs -o "size=$1,nosuid,nodev" tmpfs /sys/shm
mount -t tmpfs -o "size=$2,nosuid,nodev" tmpfs /sys/work
shift 2
exec "$@"
