package consume

import (
	"context"
	"errors"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const plainTable = "CREATE TABLE t (id int)"

func TestRestoreFromBackup(t *testing.T) {
	r := start(t, 2, plainTable)
	c := r.catchUp()
	restore := r.backUp()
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

	r.replaceCluster()
	restore()
	r.catchUp()
}

func TestUndo(t *testing.T) {
	r := start(t, 2, plainTable)
	c := r.catchUp()
	asOf := r.asOfNow()
	r.sendIDs(10)
	r.awaitIDs()

	r.sql("RESTORE TABLE t"+asOf, "ALTER TABLE t ALTER id TYPE numeric(20)")
	r.sendIDs(10)
	c.AwaitRefusal("may not match its offsets")
	r.sql("RESTORE TABLE skein_offsets_t" + asOf)
	r.consume().AwaitRefusal("may not match its offsets")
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
	harness.Until(t, r.skein, "SELECT count(*) FROM skein.table_history WHERE state = 'rewritten'", "0")
	r.consume().AwaitRefusal("may not match its offsets")
	r.seek("stored")
	r.catchUp()
}

func (r *rig) asOfNow() string {
	moment, err := r.skein.Ask(harness.Context(r.t), "SELECT now()::text")
	harness.NoError(r.t, err)
	return " AS OF SYSTEM TIME '" + moment + "'"
}

func (r *rig) backUp() (restore func(flags ...string)) {
	location := r.t.TempDir()
	r.command("backup", location, "--addr", r.addr)
	return func(flags ...string) { r.command(append([]string{"restore", location, "--addr", r.addr}, flags...)...) }
}

func (r *rig) replaceCluster() {
	r.server.Stop()
	r.data = r.t.TempDir()
	r.startSkein()
}

func TestTwoBackupsInAnotherCluster(t *testing.T) {
	r := start(t, 2, plainTable)
	r.catchUp().Stop()
	older := r.backUp()
	r.catchUp().Stop()
	newer := r.backUp()
	r.replaceCluster()
	older("--table", "t")
	newer("--table", "skein_offsets_t")
	r.consume().AwaitRefusal("may not match its offsets")
	r.consume("--seek", "0=5").AwaitRefusal("may not match its offsets", "all partitions")
	r.seek("0=5,1=5")
	r.catchUp()
}

func TestJointRestoreOfAMismatch(t *testing.T) {
	r := start(t, 2, plainTable)
	r.catchUp().Stop()
	matching := r.asOfNow()
	r.catchUp().Stop()
	r.sql("RESTORE TABLE t" + matching)
	mismatched, restore := r.asOfNow(), r.backUp()
	r.sql("RESTORE TABLE t, skein_offsets_t" + mismatched)
	r.consume().AwaitRefusal("may not match its offsets")
	restore("--replace")
	r.consume().AwaitRefusal("may not match its offsets")
	r.sql("RESTORE TABLE t, skein_offsets_t" + matching)
	r.catchUp().Stop()
	r.sql("RESTORE TABLE skein_offsets_t" + matching)
	r.consume().AwaitRefusal("may not match its offsets")
}

func TestJointRestoresNeedNoHistory(t *testing.T) {
	r := start(t, 2, plainTable)
	r.catchUp().Stop()
	r.sql("BEGIN; ALTER TABLE t ALTER id TYPE numeric(20); ALTER TABLE t ADD PRIMARY KEY (id); COMMIT", "RESTORE TABLE t, skein_offsets_t AS OF SYSTEM TIME now()")
	for range 2 {
		restore := r.backUp()
		r.replaceCluster()
		restore()
	}
	r.catchUp()
}

func TestSwappedCopies(t *testing.T) {
	r := start(t, 1, plainTable)
	r.catchUp().Stop()
	r.backUp()("--table", "t", "--table", "skein_offsets_t", "--into", "copies")
	r.catchUp().Stop()
	r.sql("DROP TABLE t", "ALTER TABLE copies.t SET SCHEMA public")
	r.consume().AwaitRefusal("may not match its offsets")
	r.sql("DROP TABLE skein_offsets_t", "ALTER TABLE copies.skein_offsets_t SET SCHEMA public")
	r.catchUp().Stop()
	r.sql("ALTER TABLE t RENAME TO u", "CREATE TABLE t (LIKE u INCLUDING ALL)")
	r.consume().AwaitRefusal("may not match its offsets")
	r.sql("DROP TABLE t", "ALTER TABLE u RENAME TO t", "CREATE OR REPLACE TABLE t AS SELECT * FROM t LIMIT 1")
	r.consume().AwaitRefusal("may not match its offsets")
}

func TestRestoreToAMoment(t *testing.T) {
	r, location := start(t, 1, plainTable), t.TempDir()
	r.catchUp().Stop()
	follower := harness.Start(t, "backup", location, "--follow", "--addr", r.addr)
	restore := []string{"restore", location, "--addr", r.addr, "--replace", "--to"}
	awaitArchive := func() (moment string) {
		moment = time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
		harness.Eventually(t, "the archive", func(context.Context) error {
			if _, stderr, code := harness.Command(t, "", append(restore, moment, "--table", "t", "--into", "probe")...); code != 0 {
				return errors.New(stderr)
			}
			return nil
		})
		return moment
	}
	follower.AwaitLog("base backup")
	r.sql("ALTER TABLE t ALTER id TYPE numeric(20)")
	r.catchUp().Stop()
	moment := awaitArchive()
	follower.Stop()
	r.catchUp().Stop()
	r.command(append(restore, moment, "--table", "t")...)
	r.consume().AwaitRefusal("may not match its offsets")
	r.command(append(restore, moment)...)
	r.catchUp()
}

func TestServerOfRelease05IsRefused(t *testing.T) {
	testtier.Long(t)
	r := start(t, 1)
	r.server.Stop()
	r.data = t.TempDir()
	old := harness.StartDevProgram(t, harness.BuildRelease(t, harness.Release05), r.data, "--flight", r.addr)
	r.sendIDs(1)
	r.consume("--create").AwaitRefusal("0A000", "release 0.6")
	old.Stop()
	r.startSkein()
	r.catchUp("--create")
}
