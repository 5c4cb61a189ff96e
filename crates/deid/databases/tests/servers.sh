#!/usr/bin/env bash
# Runs a command beside databases that are reached by ODBC:  servers.sh COMMAND..
#
# Their connection strings are in MEDVEIL_ODBC_POSTGRES and MEDVEIL_ODBC_MARIADB (servers on sockets
# in a temporary folder) and MEDVEIL_ODBC_SQLITE. Add Database=NAME for MariaDB, and Database=PATH
# for SQLite. The command `servers.sh packages` prints the names of the Debian packages that this
# needs.
set -euo pipefail
if [[ $* == packages ]]; then
  # MariaDB's core packages hold the programs and no service.
  echo unixodbc odbc-postgresql postgresql libsqliteodbc \
    odbc-mariadb mariadb-server-core mariadb-client-core
  exit
fi

missing() {
  echo "$1: install what \`$0 packages\` prints" >&2
  exit 1
}
for driver in 'PostgreSQL Unicode' 'MariaDB Unicode' SQLite3; do
  odbcinst -q -d -n "$driver" >/dev/null 2>&1 || missing "ODBC driver not found: $driver"
done
[[ -x /usr/sbin/mariadbd ]] && command -v mariadb >/dev/null || missing "MariaDB is missing"
bin=$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -V | tail -1)
folder=$(mktemp -d)
mariadb=
end() {
  as_itself "$bin/pg_ctl" -D "$folder/data" -m immediate stop >/dev/null 2>&1 || true
  [[ -z $mariadb ]] || { kill -KILL "$mariadb" && wait "$mariadb"; } 2>/dev/null || true
  rm -rf "$folder"
}
trap end EXIT
# The server refuses to run as root.
as_itself() {
  if [[ $(id -u) == 0 ]]; then
    (cd / && setpriv --reuid=postgres --regid=postgres --clear-groups "$@")
  else
    "$@"
  fi
}
[[ $(id -u) != 0 ]] || chown postgres "$folder"

# MariaDB starts from an empty folder if it keeps no accounts. Only the owner of the folder reaches
# its socket. It has the defaults that are least kind: Latin-1, and no strict mode.
mkdir "$folder/mariadb"
/usr/sbin/mariadbd --no-defaults --user="$(id -un)" --datadir="$folder/mariadb" \
  --socket="$folder/mariadb.sock" --skip-networking --skip-grant-tables \
  --character-set-server=latin1 --sql-mode= --innodb-log-file-size=16M \
  --innodb-flush-log-at-trx-commit=0 >"$folder/mariadb.log" 2>&1 &
mariadb=$!

as_itself "$bin/initdb" -D "$folder/data" -U medveil -A trust -E UTF8 --locale=C --no-sync \
  >/dev/null
as_itself "$bin/pg_ctl" -D "$folder/data" -l "$folder/log" -w start >/dev/null \
  -o "-k '$folder' -c listen_addresses='' -c fsync=off -c full_page_writes=off"

until mariadb --no-defaults --socket="$folder/mariadb.sock" -e 'DO 1' 2>/dev/null; do
  if ! kill -0 "$mariadb" 2>/dev/null || ((SECONDS > 300)); then
    cat "$folder/mariadb.log" >&2
    exit 1
  fi
  sleep 0.1
done

postgres="Driver={PostgreSQL Unicode};Servername=$folder;Database=postgres;UID=medveil"
export MEDVEIL_ODBC_POSTGRES=$postgres
export MEDVEIL_ODBC_MARIADB="Driver={MariaDB Unicode};Socket=$folder/mariadb.sock;UID=medveil"
export MEDVEIL_ODBC_SQLITE="Driver={SQLite3}"
"$@"
