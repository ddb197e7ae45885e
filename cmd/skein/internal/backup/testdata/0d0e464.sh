#!/usr/bin/env bash
# Writes manifests of release 0.6, each of a catalog with one feature. It needs python3, and the free port 21315.
#
#   ./0d0e464.sh PATH/TO/0.6/skein 0d0e464.zip
#
# Never rewrite that file. TestManifestsOfRelease06 reads it.
set -euo pipefail
skein=$(realpath "$1") out=$(realpath "$2")
dir=$(mktemp -d)
cd "$dir"
mkdir manifests
"$skein" dev --data :memory: --flight 127.0.0.1:21315 --http '' --disk-reserve none --log-level error >/dev/null &
trap 'kill $!; wait; rm -rf "$dir"' EXIT
sql() { "$skein" sql --addr 127.0.0.1:21315 --format csv -c "$1"; }
for _ in {1..300}; do sql "SELECT 1" &>/dev/null && break; sleep 0.2; done

# capture NAME SQL stores the manifest of a catalog with only these definitions.
capture() {
  sql "CREATE SCHEMA s; SET search_path = s; $2" >/dev/null
  "$skein" backup "$1" --addr 127.0.0.1:21315 &>/dev/null
  mv "$1"/manifest-*.json "manifests/$1.json"
  sql "DROP SCHEMA s CASCADE" &>/dev/null
}
# The text of a definition decides its format, so a string stands for a call.
mention() { capture "$1" "CREATE VIEW v AS SELECT length('$2')"; }

added=(inet cidr abbrev broadcast family host hostmask inet_merge inet_same_family masklen netmask network set_masklen uuidv4 uuidv7
  url_{decode,encode} url_extract_{fragment,host,parameter,path,port,protocol,query})
for name in "${added[@]}"; do mention "5-function-$name" "$name("; done
for name in duckdb_{columns,constraints,databases,extensions,functions,indexes,schemas,sequences,settings,tables,views} \
  pragma_{database_list,database_size,platform,show_databases,show_tables,show_tables_expanded,version}; do
  mention "5-listing-$name" "$name"
done
mention 5-unresolved 'unresolved_view('
mention 5-operator '~~~'
mention 1-other-functions "$(sql "SELECT DISTINCT function_name || '(' FROM duckdb_functions() WHERE function_name ~ '^\w+$'" |
  grep -Evx "($(IFS='|' && echo "${added[*]}")|duckdb_.*|pragma_.*|unresolved_view|glob|.*column.\?)\(" | tail -n +2 | tr '\n' ' ')"
mention 1-similar-names 'my_host( hosts( host global inet6'

capture 5-cast "CREATE VIEW v AS SELECT '::1'::inet IS NULL"
capture 5-chained-call "CREATE VIEW v AS SELECT [1].len()"
capture 5-glob "CREATE VIEW v AS SELECT 'a' GLOB '*'"
capture 5-alias "CREATE VIEW v AS SELECT 1 AS 'one'"
capture 5-dialect "SET skein.profile = 'duckdb'; CREATE VIEW v AS SELECT regexp_replace('a', 'a', 'b'), 5e-2"
capture 5-macro "CREATE MACRO m(n) AS n"
capture 5-network "CREATE TABLE t (a cidr)"
capture 5-oid "CREATE TABLE t (a oid)"
capture 5-numeric "SET numeric_rules = 'postgresql'; CREATE TABLE t (a numeric)"
capture 5-sort-key "CREATE TABLE t (a int) WITH (sort_key = 'a')"
capture 5-all-replicas "CREATE TABLE t (a int) WITH (replicas = 'all')"
capture 5-brin "CREATE TABLE t (a int); CREATE INDEX ON t USING brin (a)"
view="CREATE TABLE t (day date); CREATE MATERIALIZED VIEW v WITH"
capture 5-rollup "$view (freeze_after = '1 day') AS SELECT day, count(*) FROM t GROUP BY 1"
capture 5-zone "$view (refresh = 'full', refresh_time_zone = 'Asia/Tokyo') AS TABLE t"
capture 5-limit "$view (refresh = 'incremental') AS TABLE t ORDER BY day LIMIT 1"
capture 5-period "$view (refresh = 'incremental') AS SELECT day FROM t WHERE day > current_date"
capture 4-incremental "$view (refresh = 'incremental') AS SELECT count(*) FROM t"
capture 3-policy "CREATE TABLE t (a int); ALTER TABLE t ENABLE ROW LEVEL SECURITY"
capture 2-function "CREATE FUNCTION f() RETURNS int RETURN 1"
for name in pg_trgm btree_gin; do
  capture "5-extension-$name" "CREATE EXTENSION $name"
  sql "DROP EXTENSION IF EXISTS $name" &>/dev/null
done

cd manifests
python3 -m zipfile -c "$out" ./*.json
