package archive

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const postgresNumerics = "SET numeric_rules = 'postgresql'"

// plainColumns is what release 0.5 stores as decimals.
var plainColumns = []string{
	postgresNumerics,
	"CREATE DOMAIN price AS numeric DEFAULT 0.50 CHECK (VALUE >= 0)",
	"CREATE TABLE items (id numeric PRIMARY KEY, cost price, sizes numeric[], code numeric UNIQUE, gone numeric) WITH (tablets = 3)",
	"INSERT INTO items SELECT n + 0.5, n * 0.10, ARRAY[1.50, NULL], n, 2.50 FROM range(5000) r(n)",
	"ALTER TABLE items ADD fee numeric DEFAULT 1.10, ADD fees numeric[] DEFAULT '{1.10}'",
	"CREATE TABLE orders (item numeric(38,19) REFERENCES items ON DELETE CASCADE)",
	"INSERT INTO orders VALUES (1.5), (2.5)",
	"CREATE TABLE shares AS SELECT code, cost / (code + 1) AS share FROM items",
	"CREATE INDEX ON shares (share)",
	"CREATE TABLE dropped AS SELECT id FROM items WHERE id < 1",
	"CREATE VIEW cheap AS SELECT id, cost FROM items WHERE cost < 1",
	"CREATE POLICY priced ON items USING (cost > 0)",
	"CREATE FUNCTION first_id() RETURNS numeric RETURN (SELECT min(id) FROM items)",
	"CREATE MATERIALIZED VIEW totals WITH (refresh = 'incremental') AS SELECT sum(cost) AS total, avg(cost) AS mean FROM items",
	"CREATE MATERIALIZED VIEW halves AS SELECT id, cost / 2 AS half, 1.5 * 2 AS three FROM items WHERE id < 3",
}

func (db *database) expect(query string, rows ...string) {
	db.t.Helper()
	harness.ExpectRows(db.t, db.sql, query, rows...)
}

// useAsNumerics checks the rows of plainColumns, and adds values that no decimal holds.
func useAsNumerics(db *database) {
	db.exec(postgresNumerics)
	db.expect("SELECT concat_ws(' ', id, cost, sizes[1], fee, fees) FROM items WHERE id = 10.500", "10.5 1 1.5 1.1 {1.1}")
	db.expect("SELECT code::text, share::text FROM shares WHERE share = 0.075", "3,0.075")
	db.expect("SELECT count(*), first_id()::text FROM cheap", "10,0.5")
	harness.Refused(db.t, db.sql, "INSERT INTO items (id) VALUES (7.50)", "23505")
	harness.Refused(db.t, db.sql, "INSERT INTO items (id, code) VALUES (-1, 7.00)", "23505")
	harness.Refused(db.t, db.sql, "INSERT INTO items (id, cost) VALUES (-1, -1e-30)", "23514")
	harness.Refused(db.t, db.sql, "INSERT INTO orders VALUES (7)", "23503")
	harness.Refused(db.t, db.sql, "ALTER TABLE items DROP cost", "2BP01")
	db.exec("ALTER TABLE shares ALTER share TYPE numeric", "INSERT INTO shares VALUES (1e50, 1.10)", "REFRESH MATERIALIZED VIEW totals",
		"INSERT INTO items (id, cost, sizes, code) VALUES (1.5 + 1e-45, 10.500, '{NaN,1.0}', 'Infinity')",
		"INSERT INTO orders VALUES (3.5)", "DELETE FROM items WHERE id = 1.5",
		"REFRESH MATERIALIZED VIEW totals", "REFRESH MATERIALIZED VIEW halves")
	db.expect("SELECT last_mode FROM skein.materialized_views WHERE table_name = 'totals'", "incremental")
	expectNumerics(db)
}

func expectNumerics(db *database) {
	db.exec(postgresNumerics)
	db.expect("SELECT concat_ws(' ', scale(id), cost, sizes[1], sizes[2], code) FROM items WHERE id > 1.5 AND id < 2",
		"45 10.500 NaN 1.0 Infinity")
	db.expect("SELECT share::text FROM shares WHERE code IN (3, 1e50) ORDER BY code", "0.075", "1.10")
	db.expect("SELECT total::text, mean::text FROM totals", "1249760.400,249.9520800000000000")
	db.expect("SELECT max(half)::text FROM halves", "5.2500000000000000")
	db.expect("SELECT count(*) FROM orders", "2")
}

func TestPlainColumnsBecomeNumerics(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, workers := range []int{1, 3} {
		t.Run(fmt.Sprint(workers), func(t *testing.T) { upgradePlainColumns(t, workers) })
	}
}

func upgradePlainColumns(t *testing.T, workers int) {
	c, archive, backups := harness.PlanCluster(t, harness.FreeNodePorts(t, workers), 1), newFolder(t), newFolder(t)
	src, old := &database{t: t, address: c.Flight}, harness.BuildRelease(t, harness.Release05)
	start := func(program string) {
		c.Program = program
		c.StartAll()
		c.AwaitAll()
		src.sql = harness.Dial(t, c.Flight)
	}
	restoreBackup := func() *database {
		target := startTarget(t)
		_, err := backups.run("restore", "--addr", target.address)
		harness.NoError(t, err)
		return target
	}
	start(old)
	harness.MustCreate(t, src.sql, createTicks)
	f := archive.startFollowerOf(old, src)
	f.AwaitLog("following from")
	src.exec(plainColumns...)
	before := src.now()
	src.exec("ALTER TABLE items DROP gone", "DROP TABLE dropped")
	f.awaitCovered(src.now())
	f.Stop()
	backups.backup("--addr", src.address)
	useAsNumerics(restoreBackup())
	c.StopAll()

	start(harness.Binary)
	f = archive.follow(src)
	finalizeBesideTransactions(src)
	useAsNumerics(src)
	after := src.now()
	f.awaitCovered(after)
	f.Stop()
	useAsNumerics(archive.restore(before))
	expectNumerics(archive.restore(after))
	backups.backup("--addr", src.address)
	expectNumerics(restoreBackup())

	c.StopAll()
	start(harness.Binary)
	expectNumerics(src)
	src.expect(fmt.Sprintf("SELECT gone::text FROM items AS OF SYSTEM TIME '%s' WHERE id = 1.5", before), "2.5")
	src.exec("UNDROP TABLE dropped", "INSERT INTO dropped VALUES (1.00)",
		fmt.Sprintf("RESTORE TABLE shares AS OF SYSTEM TIME '%s'", before), "INSERT INTO shares VALUES (1e50, 1.10)")
	src.expect("SELECT id::text FROM dropped ORDER BY 1", "0.5", "1.00")
	src.split("items")
	src.exec("VACUUM items")
	expectNumerics(src)
}

func finalizeBesideTransactions(db *database) {
	begin := func(statement string) *database {
		session := &database{t: db.t, sql: harness.Dial(db.t, db.address)}
		session.exec(postgresNumerics, "BEGIN ISOLATION LEVEL REPEATABLE READ", statement)
		return session
	}
	db.exec("CREATE TABLE late (n int)")
	reader, writer := begin("SELECT count(*) FROM items"), begin("INSERT INTO items (id) VALUES (-5)")
	definer := begin("ALTER TABLE late ADD x numeric")
	definer.exec("CREATE DOMAIN late_price AS numeric")
	viewer := begin("CREATE MATERIALIZED VIEW ids AS SELECT id FROM items")
	db.exec("CALL skein.finalize_upgrade()")
	reader.expect("SELECT sum(cost)::text FROM items", "1249750.0")
	reader.exec("COMMIT")
	harness.Refused(db.t, writer.sql, "COMMIT", "40001")
	harness.Refused(db.t, viewer.sql, "COMMIT", "40001")
	definer.exec("COMMIT", "INSERT INTO late VALUES (1, 1.10)")
	definer.expect("SELECT x::text, 1.50::late_price::text FROM late", "1.10,1.50")
}

// A delete must remove the row with its own scale, also where the value is an added column's default.
func TestArchiveOfNumerics(t *testing.T) {
	t.Parallel()
	src, loc := startNode(t), newFolder(t).encrypted()
	src.exec(postgresNumerics, "CREATE TABLE t AS SELECT x, ARRAY[[x]] AS list, ROW(x, 1) AS pair, x::numeric(60,2) AS wide "+
		"FROM unnest('{1.0,1.00,1.000,NaN,1e50,NULL}'::numeric[]) u(x)")
	f := loc.follow(src)
	src.exec("ALTER TABLE t ADD y numeric DEFAULT 1.0e-45, ADD z numeric[] DEFAULT '{1.10,NaN}'",
		"DELETE FROM t WHERE scale(x) = 2", "INSERT INTO t (x) VALUES ('-Infinity')")
	src.expect("SELECT DISTINCT scale(y), z[1]::text FROM t", "46,1.10")
	const query = "SELECT t::text FROM t ORDER BY 1"
	want, err := harness.Query(t.Context(), src.sql, query)
	harness.NoError(t, err)
	at := src.now()
	f.awaitCovered(at)
	target := loc.restore(at)
	target.exec(postgresNumerics)
	target.expect(query, want...)
}
