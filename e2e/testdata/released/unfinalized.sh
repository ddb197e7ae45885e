#!/usr/bin/env bash
# Lets release 0.4 write to the data directories of release 0.3, and kills it before the upgrade is finalized.
#
#   unshare -ru ./unfinalized.sh PATH/TO/0.4/skein unfinalized.tar.gz
set -euo pipefail
skein=$(realpath "$1") out=$(realpath "$2") here=$(realpath "$(dirname "$0")")
hostname fixture-host
dir=$(mktemp -d)
cd "$dir"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$dir"' EXIT
tar -xzf "$here/512b66b.tar.gz" dev worker1 worker2 worker3

front=(--flight 127.0.0.1:21315 --http 127.0.0.1:21316)
common=(--memory-limit 1GiB --log-level warn)
sql() { "$skein" sql --addr 127.0.0.1:21315 "$@"; }
ready() {
  for _ in {1..300}; do "$skein" health --http "127.0.0.1:$1" &>/dev/null && return; sleep 0.2; done
  return 1
}
# The kill finds an open transaction, whose rows and deletes are staged in the tablets' logs.
write_and_kill() {
  sql -f "$here/unfinalized.sql"
  "$skein" sql --addr 127.0.0.1:21315 -c "BEGIN; DELETE FROM later.bulk WHERE id > 100000;
    INSERT INTO later.bulk SELECT -g FROM generate_series(1, 100000) g; SELECT pg_sleep(600)" &
  sleep 15
  sql -c "SELECT * FROM skein.transactions; SELECT DISTINCT version, active_version FROM skein.versions"
  kill -9 $(jobs -p)
  wait
}

"$skein" dev --data dev "${front[@]}" "${common[@]}" &
ready 21316
write_and_kill

members=1=127.0.0.1:21351/127.0.0.1:21341,2=127.0.0.1:21352/127.0.0.1:21342,3=127.0.0.1:21353/127.0.0.1:21343
for i in 1 2 3; do
  "$skein" worker --cluster test --node-id $i --data worker$i --members $members --http 127.0.0.1:2136$i "${common[@]}" &
done
"$skein" gateway --workers 127.0.0.1:21341 "${front[@]}" "${common[@]}" &
for port in 21361 21362 21363 21316; do ready $port; done
write_and_kill

tar --sparse --owner=0 --group=0 --numeric-owner --exclude RESERVE -cf - dev worker? | gzip -9n >"$out"
