#!/usr/bin/env bash
# Writes the data directories and backups of release 0.5. It needs psql.
#
#   unshare -rumn ./15cc590.sh PATH/TO/0.5/skein 15cc590.tar.gz
#
# The archive holds:
#   dev                `skein dev`, killed during an open transaction. Its last commits are only in the shared WAL.
#   stopped            the same after another start and a clean stop
#   worker1..3         a cluster, killed likewise. Worker 3 has missed the last 20 transfers.
#   fork               worker 1, recovered alone and started as a fork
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
echo 00000000-0000-0000-0000-000000000005 >boot_id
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
# Each transfer is a short transaction on several tablets, which prepares its rows inline.
transfer() {
  for n; do
    echo "SET app.tenant = 'north'; BEGIN; UPDATE bank.accounts SET cents = cents - $n WHERE id = 0;
      UPDATE bank.accounts SET cents = cents + $n WHERE id = $((n % 9 + 1));
      INSERT INTO bank.transfers (account, cents) VALUES ($((n % 9 + 1)), $n); COMMIT;"
  done >transfers.sql
  sql -f transfers.sql
}
# The follower makes the meta group keep its log of the catalog.
fill() {
  sql -f "$here/15cc590.sql"
  psql -qX -v ON_ERROR_STOP=1 -f "$here/15cc590.postgres.sql" postgresql://skein@127.0.0.1:21317/skein
  "$skein" backup "archive-$1" --follow "${addr[@]}" 2>"follower-$1" &
  await grep -q "following from" "follower-$1"
  transfer {1..20}
  sql -c "REFRESH MATERIALIZED VIEW bank.turnover; COMMENT ON TABLE bank.accounts IS 'followed'"
  kill $!
  wait $!
}
# The open transaction has rows and deletes in the tablets' logs, and an advisory lock in the meta group's.
write_and_kill() {
  "$skein" sql "${addr[@]}" -c "BEGIN; DELETE FROM bank.ordered WHERE id > 10000;
    INSERT INTO bank.ordered SELECT -g FROM generate_series(1, 100000) g; SELECT count(*) FROM bank.ordered;
    SELECT pg_advisory_xact_lock(2); SELECT pg_sleep(600)" >/dev/null &
  await sql -c "SELECT 1 / count(*) FROM pg_locks WHERE locktype = 'advisory'"
  transfer {21..40}
  stop KILL
}

start_dev dev
fill dev
write_and_kill
cp -a dev stopped
start_dev stopped
sql -c "SELECT sum(cents) FROM bank.accounts"
stop TERM

start_cluster worker
fill cluster
kill -9 "$third"
write_and_kill

for i in 1 2 3; do cp -a worker$i copy$i; done
start_cluster copy
"$skein" backup backup "${addr[@]}"
"$skein" backup encrypted "${addr[@]}" --encrypt-to "$("$skein" admin backup-key test-key)"
stop TERM

mv copy1 fork
"$skein" admin recover fork --lost 2,3 --skip-probe --confirm >/dev/null
start_worker 1 --data fork --fork export
start_gateway
ready 21361 21316
sql -c "SELECT sum(cents) FROM bank.accounts"
kill $!
wait $!
stop TERM

tar --sparse --owner=0 --group=0 --numeric-owner -cf - dev stopped worker? fork backup encrypted test-key | gzip -9n >"$out"
