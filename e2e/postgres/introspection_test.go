package postgres

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

// introspected has, for each catalog that an IDE copies, the key of a row and what the IDE shows of it.
var introspected = map[string][2]string{
	"pg_namespace":   {"oid", "nspname, nspowner, nspacl"},
	"pg_class":       {"oid", "relname, relnamespace, relowner, relacl, reloptions, relrowsecurity, pg_get_viewdef(oid), pg_get_indexdef(oid)"},
	"pg_attribute":   {"attrelid, attnum", "attname, format_type(atttypid, atttypmod), attnotnull, attacl"},
	"pg_attrdef":     {"oid", "adnum, pg_get_expr(adbin, adrelid)"},
	"pg_constraint":  {"oid", "conname, conindid, confrelid, pg_get_constraintdef(oid)"},
	"pg_type":        {"oid", "typname, typnamespace, typowner, typnotnull, typdefault, typacl"},
	"pg_enum":        {"oid", "enumlabel"},
	"pg_proc":        {"oid", "proname, pronamespace, proacl, prosrc"},
	"pg_sequence":    {"seqrelid", "seqincrement"},
	"pg_policy":      {"oid", "polname, polroles, pg_get_expr(polqual, polrelid)"},
	"pg_description": {"classoid, objoid, objsubid", "description"},
	"pg_extension":   {"oid", "extname, extnamespace"},
	"pg_am":          {"oid", "amname"},
}

// catalogCopy is the copy of the catalog that an IDE keeps current by transaction numbers.
type catalogCopy struct {
	t      *testing.T
	number string            // as of the last refresh, or "" before the first
	rows   map[string]string // the xmin and the contents by table and key
}

func readCatalog(t *testing.T, conn *pgx.Conn, condition string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for table, columns := range introspected {
		rows, err := query(t, conn, fmt.Sprintf("SELECT concat_ws(' ', %s), xmin, %s FROM pg_catalog.%s WHERE %s", columns[0], columns[1], table, condition))
		harness.NoError(t, err)
		for _, row := range rows {
			key, contents, _ := strings.Cut(row, "|")
			all[table+" "+key] = contents
		}
	}
	return all
}

// refresh reads the rows that have changed, and returns them. It fails if the copy then differs from the catalog.
func (c *catalogCopy) refresh(conn *pgx.Conn, after string) map[string]string {
	c.t.Helper()
	now, err := query(c.t, conn, "SELECT (txid_current() % 4294967296)::varchar::bigint")
	harness.NoError(c.t, err)
	condition := "true"
	if c.number != "" {
		condition = fmt.Sprintf("age(xmin) <= coalesce(nullif(greatest(age(%s::varchar::xid), -1), -1), 2147483647)", c.number)
	}
	changed := readCatalog(c.t, conn, condition)
	maps.Copy(c.rows, changed)
	c.number = now[0]
	for key, want := range readCatalog(c.t, conn, "true") {
		if c.rows[key] != want && !c.onlyRestamped(c.rows[key], want) {
			c.t.Fatalf("after %s, the refresh has missed %s:\n got %s\nwant %s", after, key, c.rows[key], want)
		}
	}
	return changed
}

// onlyRestamped reports whether a row has merely got another xmin since the last refresh began, which the next one will
// find. Background work can do that at any time.
func (c *catalogCopy) onlyRestamped(copied, current string) bool {
	_, before, _ := strings.Cut(copied, "|")
	xmin, after, _ := strings.Cut(current, "|")
	stamp, err := strconv.Atoi(xmin)
	harness.NoError(c.t, err)
	refreshed, err := strconv.Atoi(c.number)
	harness.NoError(c.t, err)
	return before == after && stamp > refreshed
}

// catalogChanges each change a row that the IDE shows.
var catalogChanges = []string{
	"CREATE SCHEMA farm", "CREATE ROLE keeper", "CREATE TYPE farm.kind AS ENUM ('goose')", "CREATE DOMAIN farm.weight AS int",
	"CREATE SEQUENCE farm.rings", "CREATE FUNCTION farm.twice(n int) RETURNS int IMMUTABLE RETURN 2 * n",
	"CREATE TABLE farm.birds (id int PRIMARY KEY, kind farm.kind, grams farm.weight, ring int DEFAULT nextval('farm.rings') CHECK (farm.twice(ring) > 0))",
	"CREATE TABLE farm.eggs (bird int REFERENCES farm.birds, day date)", "CREATE VIEW farm.heavy AS SELECT id, farm.twice(id) FROM farm.birds",
	"CREATE POLICY own ON farm.eggs USING (bird IN (SELECT id FROM farm.birds))", "CREATE INDEX by_day ON farm.eggs USING brin (day)",
	"COMMENT ON SCHEMA farm IS 'a'", "COMMENT ON TABLE farm.birds IS 'a'", "COMMENT ON COLUMN farm.birds.id IS 'a'", "COMMENT ON COLUMN farm.birds.id IS 'b'",
	"COMMENT ON INDEX farm.by_day IS 'a'", "COMMENT ON TYPE farm.kind IS 'a'", "COMMENT ON SEQUENCE farm.rings IS 'a'",
	"GRANT USAGE ON SCHEMA farm TO keeper", "GRANT SELECT (day) ON farm.eggs TO keeper", "GRANT ALL ON ALL SEQUENCES IN SCHEMA farm TO keeper",
	"REVOKE ALL ON FUNCTION farm.twice FROM PUBLIC", "ALTER VIEW farm.heavy OWNER TO keeper", "ALTER POLICY own ON farm.eggs TO keeper",
	"ALTER TYPE farm.kind RENAME VALUE 'goose' TO 'swan'", "ALTER TYPE farm.kind RENAME TO species", "ALTER DOMAIN farm.weight ADD CHECK (VALUE > 0)",
	"ALTER DOMAIN farm.weight RENAME TO mass", "ALTER SEQUENCE farm.rings INCREMENT 2", "ALTER SEQUENCE farm.rings RENAME TO bands",
	"ALTER FUNCTION farm.twice RENAME TO doubled", "ALTER TABLE farm.birds RENAME TO flock", "ALTER TABLE farm.flock RENAME id TO no",
	"ALTER TABLE farm.flock ALTER ring TYPE int USING ring + 1", "ALTER TABLE farm.flock DROP kind", "ALTER SCHEMA farm RENAME TO ranch",
	"CREATE EXTENSION pg_trgm", "DROP OWNED BY keeper",
}

func TestIncrementalRefresh(t *testing.T) {
	t.Parallel()
	ports := harness.FreePorts(t, 2)
	cluster := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), len(ports))
	for i, address := range ports {
		cluster.GatewayArgs[i] = append(cluster.GatewayArgs[i], "--postgres", address)
	}
	cluster.StartAll()
	cluster.AwaitAll()
	connect := func(gateway int) *pgx.Conn {
		return connectTo(t, "postgres://postgres@"+ports[gateway]+"/skein?sslmode=disable")
	}
	ide, other := connect(0), connect(1)
	mustExec(t, other, "CREATE TABLE untouched (id serial PRIMARY KEY)")
	copied := &catalogCopy{t: t, rows: map[string]string{}}
	copied.refresh(ide, "the start")
	mentionsUntouched := func(row string) bool { return strings.Contains(row, "untouched") }
	for _, change := range catalogChanges {
		mustExec(t, other, change)
		if rows := slices.Collect(maps.Values(copied.refresh(ide, change))); len(rows) == 0 || slices.ContainsFunc(rows, mentionsUntouched) {
			t.Fatalf("after %s, the refresh has read %q", change, rows)
		}
	}

	mustExec(t, other, "BEGIN", "SELECT txid_current()", "ALTER TABLE ranch.eggs ADD cracked boolean")
	copied.refresh(ide, "an open transaction")
	mustExec(t, other, "COMMIT")
	copied.refresh(ide, "its commit")

	mustExec(t, other, "COMMENT ON TABLE ranch.eggs IS 'before the restart'")
	cluster.StopAll()
	cluster.StartAll()
	cluster.AwaitAll()
	if rows := slices.Collect(maps.Values(copied.refresh(connect(1), "a restart"))); slices.ContainsFunc(rows, mentionsUntouched) {
		t.Errorf("a restart has changed %q", rows)
	}
}
