package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// appendedTable appends consecutive numbers to the column i of the table t.
type appendedTable struct {
	t    *testing.T
	rows int
}

// next returns a query for the next n rows. They are hard to compress, so that the table outgrows its tablets.
func (a *appendedTable) next(n int) string {
	a.rows += n
	return fmt.Sprintf("SELECT i, i %% 50000 AS k, random() AS r FROM generate_series(%d, %d) AS g (i)", a.rows-n+1, a.rows)
}

func (a *appendedTable) add(c *client.Client, sizes ...int) {
	a.t.Helper()
	for _, n := range sizes {
		if rows := a.next(n); n > 1 {
			harness.MustExec(a.t, c, "INSERT INTO t (i, k, r) "+rows)
		} else {
			harness.MustExec(a.t, c, fmt.Sprintf("INSERT INTO t (i) VALUES (%d)", a.rows))
		}
	}
}

func (a *appendedTable) check(c *client.Client) {
	a.t.Helper()
	harness.ExpectRows(a.t, c, "SELECT count(*), count(*) FILTER (i <> n) FROM (SELECT i, row_number() OVER () AS n FROM t)", fmt.Sprint(a.rows, ",0"))
}

func TestOneNodeKeepsTheOrderOfAppends(t *testing.T) {
	t.Setenv("GOMAXPROCS", "6")
	data, files, a := t.TempDir(), t.TempDir(), &appendedTable{t: t}
	dev := harness.StartDev(t, data, "--file-roots", files)
	c, other := harness.Dial(t, dev.Flight), harness.Dial(t, dev.Flight)
	harness.MustExec(t, c, "CREATE TABLE down AS "+a.next(600000)+" ORDER BY i DESC; CREATE TABLE up AS FROM down ORDER BY i; CREATE TABLE t AS FROM up")
	appendInEachWay := func() {
		t.Helper()
		a.add(c, 1, 140000)
		a.add(other, 1, 30)
		for _, load := range []func(string){
			func(path string) { harness.MustExec(t, c, "COPY t FROM '"+path+"'") },
			func(path string) { succeeds(t, "", "load", path, "--table", "t", "--addr", dev.Flight) },
		} {
			path := filepath.Join(files, fmt.Sprint(a.rows, ".parquet"))
			harness.MustExec(t, c, "COPY ("+a.next(140000)+") TO '"+path+"'")
			load(path)
		}
		a.check(c)
		harness.MustExec(t, c, "BEGIN")
		a.add(c, 1, 5, 131100, 1)
		a.check(c)
		for range 40 { // enough to fold savepoints and to compact subtransactions
			harness.MustExec(t, c, "SAVEPOINT s")
			a.add(c, 1)
			harness.MustExec(t, c, "SAVEPOINT s")
			a.add(c, 1)
			harness.MustExec(t, c, fmt.Sprintf("DELETE FROM t WHERE i = %d", a.rows))
			a.rows--
		}
		a.check(c)
		harness.MustExec(t, c, "COMMIT")
		a.check(other)
	}
	appendInEachWay()

	harness.MustExec(t, c, "CALL skein.set_setting('split_bytes', '4194304')")
	harness.Until(t, c, "SELECT count(*) > 1 FROM skein.tablets WHERE table_name = 't'", "true")
	a.check(c)
	a.add(c, 1, 1500000, 1)
	a.check(c)
	harness.MustExec(t, c, "CALL skein.set_setting('auto_split', 'false')")
	harness.Until(t, c, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	appendInEachWay()

	harness.MustExec(t, c, "ALTER TABLE t ADD COLUMN more int DEFAULT 7")
	harness.MustExec(t, c, "CREATE INDEX ON t (k)")
	a.add(c, 1)
	harness.MustExec(t, c, "VACUUM t")
	harness.ExpectRows(t, c, "SELECT i FROM t WHERE k IN (9, 3) LIMIT 4 OFFSET 5", "100009", "150003", "150009", "200003")
	dev.Stop()
	dev = harness.StartDev(t, data)
	c = harness.Dial(t, dev.Flight)
	a.add(c, 1)
	a.check(c)

	backup, restored := t.TempDir(), harness.StartDev(t, t.TempDir())
	succeeds(t, "3 tables", "backup", backup, "--addr", dev.Flight)
	succeeds(t, "3 tables", "restore", backup, "--addr", restored.Flight)
	c = harness.Dial(t, restored.Flight)
	a.check(c)
	harness.MustExec(t, c, "ALTER TABLE t ALTER COLUMN k TYPE double precision")
	a.check(c)
}

// One worker appends to the last tablet, and a cluster chooses the tablet by the write's name.
func TestNamedWriteIsStoredOnceWhenAWorkerJoins(t *testing.T) {
	f := harness.StartClusterOf(t, 1, 1)
	f.AwaitAll()
	c := harness.Dial(t, f.Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT range AS id FROM range(1000)")
	harness.MustExec(t, c, "CALL skein.set_setting('auto_split', 'false')")
	harness.MustExec(t, c, "CALL skein.split_tablet("+tabletsOf(t, c, "t")[0]+")")
	harness.Until(t, c, "SELECT count(*) FROM skein.tablets WHERE table_name = 't'", "2")
	harness.MustExec(t, c, "DELETE FROM t")
	tablets := strings.Join(tabletsOf(t, c, "t"), ",")
	const writes = 8
	sendAll := func(attempt string) {
		t.Helper()
		for i := range writes {
			ingestSeries(t, c, "t", client.Append, 7, map[string]string{
				"skein.write_id": fmt.Sprint(i), "skein.write_attempt": attempt, "skein.write_tablets": tablets,
			})
		}
		wantSeries(t, c, "t", writes, 7)
	}
	sendAll("0")
	sendAll("0")
	harness.Until(t, c, "SELECT max(row_count) FROM skein.tablets WHERE table_name = 't'", fmt.Sprint(writes*7))

	ports, joined := harness.FreePorts(t, 3), filepath.Join(t.TempDir(), "data")
	token, _, _ := harness.Command(t, "", "admin", "cluster", "token", "--worker", f.WorkerFlights[0])
	mustRun(t, harness.Binary, "admin", "cluster", "join", "--token", strings.TrimSpace(token), "--data", joined, "--raft", ports[0], "--flight", ports[1])
	harness.Start(t, "worker", "--data", joined, "--http", ports[2], "--log-level", "warn")
	harness.AwaitNodes(t, c, 2)
	sendAll("0")
	sendAll("1")
}
