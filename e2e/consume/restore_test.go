package consume

import (
	"testing"

	"skein/e2e/internal/harness"
)

const plainTable = "CREATE TABLE t (id int)"

func TestRestoreFromBackup(t *testing.T) {
	r, backup := start(t, 2, plainTable), t.TempDir()
	c := r.catchUp()
	r.command("backup", backup, "--addr", r.addr)
	restore := func(flags ...string) { r.command(append([]string{"restore", backup, "--addr", r.addr}, flags...)...) }
	r.sendIDs(10)
	r.awaitIDs()

	restore("--replace")
	r.sendIDs(10)
	r.awaitIDs()

	restore("--replace", "--table", "t")
	r.sendIDs(10)
	c.AwaitRefusal("may not match its offsets")
	harness.ExpectRows(t, r.skein, "SELECT count(*) FROM t", "10")

	restore("--replace", "--table", "t", "--table", "skein_offsets_t")
	r.catchUp().Stop()

	restore("--replace", "--table", "skein_offsets_t")
	r.consume().AwaitRefusal("may not match its offsets")

	r.server.Stop()
	r.data = t.TempDir()
	r.startSkein()
	restore()
	r.catchUp()
}

func TestUndo(t *testing.T) {
	r := start(t, 2, plainTable)
	c := r.catchUp()
	moment, err := r.skein.Ask(harness.Context(t), "SELECT now()::text")
	harness.NoError(t, err)
	asOf := " AS OF SYSTEM TIME '" + moment + "'"
	r.sendIDs(10)
	r.awaitIDs()

	r.sql("RESTORE TABLE t"+asOf, "ALTER TABLE t ALTER id TYPE numeric(20)")
	r.sendIDs(10)
	c.AwaitRefusal("may not match its offsets")
	first, err := r.skein.Ask(harness.Context(t), "SELECT min(ended)::text FROM skein.table_history")
	harness.NoError(t, err)
	r.sql("RESTORE TABLE skein_offsets_t" + asOf)
	r.consume().AwaitRefusal("may not match its offsets", "before "+first+".")
	r.sql("RESTORE TABLE t, skein_offsets_t, t_rejects" + asOf)
	c = r.catchUp("--create")

	r.sql("DROP TABLE t")
	r.sendIDs(10)
	c.AwaitRefusal("does not exist", "UNDROP")
	r.sql("UNDROP TABLE t")
	r.catchUp()
}

func TestReplacedTable(t *testing.T) {
	r := start(t, 2, plainTable)
	r.catchUp().Stop()
	r.sql("ALTER TABLE t ALTER id TYPE numeric(20)", "ALTER TABLE t RENAME TO u", plainTable)
	r.consume().AwaitRefusal("may not match its offsets")
	r.consume("--table", "u").AwaitRefusal("has rows, but no offsets")
	r.seek("earliest")
	r.catchUp().Stop()

	r.sql("ALTER TABLE t RENAME TO v", "ALTER TABLE skein_offsets_t RENAME TO skein_offsets_v", "CREATE VIEW t AS TABLE v")
	r.catchUp("--table", "v")
}

func TestTruncate(t *testing.T) {
	r := start(t, 2, plainTable)
	c := r.catchUp()
	r.sql("TRUNCATE t")
	r.sendIDs(2)
	r.await("SELECT id FROM t ORDER BY id", "10", "11")
	c.Stop()
	r.sql("TRUNCATE t, skein_offsets_t")
	r.catchUp().Stop()
	r.sql("UPDATE skein_offsets_t SET format = 2")
	r.consume().AwaitRefusal("newer release")
}

func TestRefusalOutlastsTheHistory(t *testing.T) {
	r := start(t, 1, plainTable)
	r.catchUp().Stop()
	r.sql("RESTORE TABLE t AS OF SYSTEM TIME now()", "RESTORE TABLE skein_offsets_t AS OF SYSTEM TIME now()", "VACUUM t", "VACUUM skein_offsets_t")
	harness.Until(t, r.skein, "SELECT count(*) FROM skein.table_history WHERE restored", "0")
	r.consume().AwaitRefusal("may not match its offsets")
	r.seek("stored")
	r.catchUp()
}
