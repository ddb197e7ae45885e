#!/usr/bin/env bash
# Writes the data directories and backups of release 0.6. It needs psql.
#
#   unshare -rumn ./0d0e464.sh PATH/TO/0.6/skein 0d0e464.tar.gz
#
# The archive holds:
#   dev                `skein dev`, killed during an open transaction. Its last commits are only in the shared WAL.
#   stopped            the same after another start and a clean stop. It has key indexes, and a scrub of each replica in its ledger.
#   worker1..3         a cluster, killed likewise. Worker 3 has rebuilt itself after damage, so it is node 4 with the alias 3.
#   backup, encrypted  backups of that cluster
#   test-key           the key of the encrypted one, which protects nothing else
set -euo pipefail
skein=$(realpath "$1") out=$(realpath "$2") here=$(realpath "$(dirname "$0")")
hostname fixture-host
ip link set lo up
dir=$(mktemp -d)
cd "$dir"
trap 'jobs -p | xargs -r kill -9; rm -rf "$dir"' EXIT
# A store records the boot id. With this one, every machine opens it as after a restart.
echo 00000000-0000-0000-0000-000000000006 >boot_id
mount --bind boot_id /proc/sys/kernel/random/boot_id

addr=(--addr 127.0.0.1:21315)
front=(--flight 127.0.0.1:21315 --http 127.0.0.1:21316 --postgres 127.0.0.1:21317)
common=(--memory-limit 1GiB --log-level warn)
disk=(--disk-reserve none --history-min-free 0)
members=1=127.0.0.1:21351/127.0.0.1:21341,2=127.0.0.1:21352/127.0.0.1:21342,3=127.0.0.1:21353/127.0.0.1:21343

sql() { "$skein" sql "${addr[@]}" "$@" >/dev/null; }
await() {
  for _ in {1..300}; do "$@" &>/dev/null && return; sleep 0.2; done
  "$@"
}
ready() { for port; do await "$skein" health --http "127.0.0.1:$port"; done; }
stop() { jobs -rp | xargs kill "-$1"; wait; }
start_dev() {
  "$skein" dev --data "$1" "${front[@]}" "${common[@]}" "${disk[@]}" >/dev/null &
  ready 21316
}
start_gateway() { "$skein" gateway --workers 127.0.0.1:21341 "${front[@]}" "${common[@]}" & }
start_worker() {
  "$skein" worker --cluster test --node-id "$1" --members $members --http "127.0.0.1:2136$1" "${common[@]}" "${disk[@]}" "${@:2}" &
}
start_cluster() {
  for i in 1 2 3; do start_worker $i --data "$1$i" --init-if-empty; done
  third=$!
  start_gateway
  ready 21361 21362 21363 21316
}
# Each visit is a short transaction on several tablets. Those that run at the same time can share a log entry.
visit() {
  local clients=() client
  for n; do
    sql -c "BEGIN; UPDATE web.counters SET n = n + $n WHERE id = $((n % 10)); INSERT INTO web.visits (counter, n) VALUES ($((n % 10)), $n); COMMIT" &
    clients+=($!)
  done
  for client in "${clients[@]}"; do wait "$client"; done
}
# The check of consistency leaves its entries in the logs.
fill() {
  sql -f "$here/0d0e464.sql"
  psql -qX -v ON_ERROR_STOP=1 -f "$here/0d0e464.postgres.sql" postgresql://skein@127.0.0.1:21317/skein
  visit {1..10}
  sql -c "REFRESH MATERIALIZED VIEW web.extremes; REFRESH MATERIALIZED VIEW web.largest"
  await "$skein" admin check-consistency "${addr[@]}"
}
# The open transaction has deletes in the log of the sorted table, and its client has a record in the meta group's.
write_and_kill() {
  "$skein" sql "${addr[@]}" -c "BEGIN; DELETE FROM web.hits WHERE site = 3; SELECT count(*) FROM web.hits;
    SELECT pg_advisory_xact_lock(2); SELECT pg_sleep(600)" >/dev/null &
  await sql -c "SELECT 1 / count(*) FROM pg_locks WHERE locktype = 'advisory'"
  visit {11..20}
  stop KILL
}

start_dev dev
fill
write_and_kill
cp -a dev stopped
# With the usual thresholds, a table of this size gets no key index. A write makes the worker build it, in the background.
SKEIN_TEST_THRESHOLDS=smallest start_dev stopped
sql -c "INSERT INTO web.hits (id, ticket) VALUES (0, 0); DELETE FROM web.hits WHERE id = 0"
sleep 3
"$skein" admin check-consistency "${addr[@]}" >/dev/null
stop TERM

start_cluster worker
kill -9 "$third"
wait "$third" || true
rm worker3/raft/skein-shared.wal
start_worker 3 --data worker3
ready 21363
await sql -c "SELECT 1 / count(*) FROM skein.nodes WHERE node_id = 4 AND meta_role IN ('leader', 'voter')"
fill
write_and_kill

for i in 1 2 3; do cp -a worker$i copy$i; done
start_cluster copy
"$skein" backup backup "${addr[@]}"
"$skein" backup encrypted "${addr[@]}" --encrypt-to "$("$skein" admin backup-key test-key)"
stop TERM

tar --sparse --owner=0 --group=0 --numeric-owner -cf - dev stopped worker? backup encrypted test-key | gzip -9n >"$out"
