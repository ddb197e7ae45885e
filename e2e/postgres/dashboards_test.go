package postgres

import (
	"os"
	"regexp"
	"testing"

	"skein/e2e/internal/harness"
)

// TestDashboards asks the questions of Grafana and Metabase, with the constructs that these tools use.
func TestDashboards(t *testing.T) {
	t.Parallel()
	c := start(t).connect(t)
	mustExec(t, c, "CREATE SCHEMA \"far-away\"", "CREATE TYPE \"far-away\".kind AS ENUM ('wild')",
		`CREATE TABLE "far-away".sites (id serial PRIMARY KEY, kind "far-away".kind NOT NULL)`,
		`CREATE TABLE sightings (seen timestamptz, species varchar(20), mass numeric(6,2), site int REFERENCES "far-away".sites, info jsonb)`,
		"CREATE INDEX ON sightings (species, site)", "COMMENT ON TABLE sightings IS 'Seen'", "COMMENT ON COLUMN sightings.mass IS 'kg'",
		`INSERT INTO sightings (seen, species, mass, info) VALUES ('2024-03-01 10:00:01Z', 'greylag', 3.5, '{"a": {"b": 2}}'), ('2024-03-01 10:00:59Z', 'greylag', 4.5, NULL),
			('2024-03-01 10:01:00Z', 'bean', 2.75, NULL), ('2024-03-01 11:00:00Z', 'bean', 3, NULL)`,
		"CREATE MATERIALIZED VIEW heavy AS SELECT mass FROM sightings")

	t.Run("Grafana", func(t *testing.T) {
		expectRows(t, c, "SELECT current_setting('server_version_num')::int / 100 / 100", "15")
		expectRows(t, c, "SELECT extname FROM pg_extension WHERE extname LIKE 'timescale%'")
		const path = "string_to_array(current_setting('search_path'), ',')"
		const onPath = "quote_ident(table_schema) IN (SELECT CASE WHEN trim(p[at]) = '\"$user\"' THEN user ELSE trim(p[at]) END FROM generate_series(array_lower(" +
			path + ", 1), array_upper(" + path + ", 1)) AS at, " + path + " p)"
		expectRows(t, c, "SELECT CASE WHEN "+onPath+" THEN '' ELSE quote_ident(table_schema) || '.' END || table_name FROM information_schema.tables "+
			"WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'skein') AND table_name <> 'heavy' ORDER BY CASE WHEN "+onPath+" THEN 0 ELSE 1 END, 1",
			"sightings", `"far-away".sites`)
		expectRows(t, c, "SELECT data_type FROM information_schema.columns WHERE CASE WHEN array_length(parse_ident('sightings'), 1) = 2 "+
			"THEN table_name = (parse_ident('sightings'))[2] ELSE table_name = 'sightings' AND "+onPath+" END ORDER BY ordinal_position",
			"timestamp with time zone", "character varying", "numeric", "integer", "jsonb")

		page, err := os.ReadFile("../../docs/clients/tools.md")
		harness.NoError(t, err)
		panel := regexp.MustCompile("(?s)## Grafana.*?```sql\n(.*?)```").FindStringSubmatch(string(page))[1]
		for macro, expansion := range map[string]string{
			`\$__timeGroupAlias\((\w+), [^)]+\)`: `floor(extract(epoch from $1)/60)*60 AS "time"`,
			`\$__timeFilter\((\w+)\)`:            "$1 BETWEEN '2024-03-01T10:00:00.001Z' AND '2024-03-01T10:10:00.123456789Z'",
		} {
			panel = regexp.MustCompile(macro).ReplaceAllString(panel, expansion)
		}
		expectRows(t, c, `SELECT "time", species, mass::float8 FROM (`+panel+") panel ORDER BY 1", "1709287200|greylag|4", "1709287260|bean|2.75")
		expectRows(t, c, "SELECT (floor(extract(epoch from min(seen))/0.2)*0.2)::float8, floor((1709287201)/300)*300 FROM sightings", "1709287201|1709287200")
	})

	t.Run("Metabase", func(t *testing.T) {
		expectRows(t, c, "SHOW timezone", "UTC")
		expectRows(t, c, `SELECT c.relname, CASE c.relkind WHEN 'r' THEN 'table' WHEN 'm' THEN 'stored view' END, d.description, nullif(st.n_live_tup, 0)
			FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
			LEFT JOIN pg_description d ON d.objoid = c.oid AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass
			LEFT JOIN pg_stat_user_tables st ON st.schemaname = n.nspname AND st.relname = c.relname
			WHERE n.nspname !~ '^(pg_|information_schema|skein)' AND c.relkind IN ('r', 'p', 'v', 'f', 'm') ORDER BY 1`,
			"heavy|stored view|NULL|4", "sightings|table|Seen|4", "sites|table|NULL|NULL")
		expectRows(t, c, `SELECT c.column_name, format('%s.%s', c.udt_schema, c.udt_name), k.column_name IS NOT NULL, c.column_default LIKE '%nextval(%', c.is_identity, c.is_nullable,
				col_description(format('%I.%I', c.table_schema::text, c.table_name::text)::regclass::oid, c.ordinal_position)
			FROM information_schema.columns c LEFT JOIN (
				SELECT table_schema, table_name, column_name FROM information_schema.table_constraints
				JOIN information_schema.key_column_usage USING (constraint_name, table_schema, table_name) WHERE constraint_type = 'PRIMARY KEY'
			) k USING (table_schema, table_name, column_name)
			WHERE c.table_name = 'sites' OR c.table_name = 'sightings' AND c.column_name = 'mass' ORDER BY 1`,
			"id|pg_catalog.int4|t|t|NO|NO|NULL", "kind|far-away.kind|f|NULL|NO|NO|NULL", "mass|pg_catalog.numeric|f|NULL|NO|YES|kg")
		expectRows(t, c, "SELECT typname FROM pg_type WHERE oid IN (SELECT DISTINCT enumtypid FROM pg_enum)", "kind")
		expectRows(t, c, `SELECT child.attname, parent.attname FROM pg_constraint k
			JOIN pg_attribute child ON child.attrelid = k.conrelid JOIN pg_attribute parent ON parent.attrelid = k.confrelid
			WHERE k.contype = 'f'::char AND child.attnum = ANY(k.conkey) AND parent.attnum = ANY(k.confkey)`, "site|id")
		expectRows(t, c, `SELECT trim(BOTH '"' FROM pg_get_indexdef(indexrelid, place, false)) FROM (
			SELECT indexrelid, (information_schema._pg_expandarray(indkey)).n AS place FROM pg_index WHERE pg_get_expr(indpred, indrelid) IS NULL) i WHERE place = 1 ORDER BY 1`,
			"id", "species")
		expectRows(t, c, `SELECT bool_and(has_any_column_privilege(current_user, '"' || schemaname || '"."' || tablename || '"', 'select')) AS select
			FROM pg_tables WHERE has_schema_privilege(current_user, schemaname, 'usage') AND tablename = 'sites'`, "t")

		expectRows(t, c, `SELECT TRUE AS "_" FROM "public"."sightings" WHERE 1 <> 1 LIMIT 0`)
		expectRows(t, c, `SELECT CAST(date_trunc('week', seen + INTERVAL '1 day') + INTERVAL '-1 day' AS date), CAST(extract(dow FROM seen) AS integer) + 1,
				count(DISTINCT species), percentile_cont(0.5) WITHIN GROUP (ORDER BY mass), CAST(sum(mass) AS float) / nullif(CAST(count(*) AS float), 0),
				sum(count(*)) OVER (ORDER BY 1 ROWS UNBOUNDED PRECEDING), max((info #>> (ARRAY['a', 'b'])::text[])::bigint), max(substring(species, 1, 2))
			FROM sightings WHERE lower(species) LIKE '%e%' AND seen < CAST(now() + INTERVAL '1 day' AS date) GROUP BY 1, 2`, "2024-02-25|6|2|3.25|3.4375|4|2|gr")
	})
}
