package e2e

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
	"skein/storage"
)

const integrityFaults = `SELECT coalesce(string_agg(name || ':' || status, ' '), 'none') FROM skein.health
	WHERE name IN ('corruption', 'consistency') AND status <> 'ok'`

func awaitMetricLine(t *testing.T, address, line string) {
	t.Helper()
	harness.Eventually(t, line, func(context.Context) error {
		response, err := http.Get("http://" + address + "/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			return err
		}
		return harness.ContainsAll(string(text), "\n"+line+"\n")
	})
}

// divergence is a cluster with a table t of 100 rows in one tablet.
type divergence struct {
	*harness.Cluster
	conn   *client.Client
	table  catalog.TableID
	tablet catalog.TabletID
}

func startDivergence(t *testing.T) *divergence {
	d := &divergence{Cluster: harness.StartCluster(t)}
	d.AwaitAll()
	d.conn = harness.Dial(t, d.Flight)
	harness.MustCreate(t, d.conn, "CREATE TABLE t (id bigint PRIMARY KEY) WITH (tablets = 1, replicas = 3)")
	harness.MustExec(t, d.conn, "INSERT INTO t FROM generate_series(1, 100)")
	ids, err := d.conn.Ask(harness.Context(t),
		"SELECT table_id || ' ' || tablet_id FROM skein.table_history JOIN skein.tablets USING (table_name) WHERE table_name = 't'")
	harness.NoError(t, err)
	_, err = fmt.Sscan(ids, &d.table, &d.tablet)
	harness.NoError(t, err)
	harness.AwaitConsistent(t, d.conn)
	return d
}

// loseRow deletes a row in one worker's store. All checksums of the store stay valid.
func (d *divergence) loseRow(worker int, row uint64) {
	d.Workers[worker].Stop()
	store, err := storage.Open(storage.Options{Dir: filepath.Join(d.Data[worker], "store"), Logger: slog.New(slog.DiscardHandler)})
	harness.NoError(d.T, err)
	table := &catalog.Table{ID: d.table, Columns: []catalog.Column{{Name: "id", Type: catalog.BigInt}}, PrimaryKey: []int{0}}
	tablet, err := store.OpenTablet(table, d.tablet)
	harness.NoError(d.T, err)
	_, err = tablet.Apply(0, storage.Commit{Txn: "lost", Timestamp: tablet.LastTimestamp() + 1, InlineDelete: []uint64{row}})
	harness.NoError(d.T, err)
	harness.NoError(d.T, store.Close())
	d.StartWorker(worker)
	d.AwaitWorker(worker)
}

func (d *divergence) awaitRowCounts(want string) {
	d.T.Helper()
	const counts = "SELECT string_agg(row_count::text, ' ' ORDER BY node_id) FROM skein.replicas WHERE tablet_id = %d"
	harness.Until(d.T, d.conn, fmt.Sprintf(counts, d.tablet), want)
}

func (d *divergence) awaitFinding(texts ...string) {
	d.T.Helper()
	harness.Eventually(d.T, "the finding", func(context.Context) error {
		out, stderr, code := harness.Command(d.T, "", "admin", "check-consistency", "public.t", "--addr", d.Flight)
		return harness.ContainsAll(fmt.Sprint(out, stderr, "exit ", code), append(texts, fmt.Sprint("exit ", harness.ExitDamaged))...)
	})
}

func TestDivergedReplicaIsReplaced(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	d := startDivergence(t)
	d.loseRow(0, 7)
	d.awaitRowCounts("99 100 100")
	harness.MustExec(t, d.conn, fmt.Sprintf("CALL skein.transfer_leader(%d, 1)", d.tablet))
	d.awaitFinding("diverged", "node 1 has 99 rows")
	harness.ExpectAnswer(t, d.conn, "SELECT sum(id) FROM t", "5050")
	d.awaitRowCounts("100 100 100")
	harness.AwaitConsistent(t, d.conn)

	d.loseRow(2, 8)
	d.awaitRowCounts("100 100 99")
	harness.MustExec(t, d.conn, "CALL skein.set_setting('consistency_check_interval', '1s')")
	d.awaitRowCounts("100 100 100")
	harness.Until(t, d.conn, integrityFaults, "none")
}

func TestReplicasWithoutMajorityAreKept(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	d := startDivergence(t)
	d.loseRow(0, 7)
	d.loseRow(1, 8)
	d.awaitFinding("inconsistent", "node 1 has 99", "node 2 has 99", "node 3 has 100")
	d.StopAll()
	d.StartAll()
	d.AwaitAll()
	d.conn = harness.Dial(t, d.Flight)
	harness.Until(t, d.conn, integrityFaults, "consistency:critical")
	harness.Until(t, d.conn, "SELECT health FROM skein.ranges", "inconsistent")
	awaitMetricLine(t, d.Healths[3], "skein_cluster_inconsistent_groups 1")
	_, err := d.conn.Exec(harness.Context(t), fmt.Sprintf("CALL skein.split_tablet(%d)", d.tablet))
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "differ"))
	d.awaitRowCounts("99 99 100")
	harness.MustExec(t, d.conn, "DROP TABLE t")
	harness.Until(t, d.conn, integrityFaults, "none")
	awaitMetricLine(t, d.Healths[3], "skein_cluster_inconsistent_groups 0")
}

func TestCheckConsistencyArguments(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, `CREATE SCHEMA s; CREATE TABLE s."Odd.name" AS SELECT 1 AS n; CREATE VIEW v AS SELECT 1; CREATE ROLE plain`)
	harness.MustExec(t, c, "SET search_path = s, public")
	rows, err := harness.Query(harness.Context(t), c, `CALL skein.check_consistency('"Odd.name"')`)
	if err != nil || len(rows) != 1 || harness.ContainsAll(rows[0], "s,Odd.name,", ",consistent,1,") != nil {
		t.Errorf("%q, %v", rows, err)
	}
	harness.AwaitConsistent(t, c)
	for argument, code := range map[string]string{"NULL": "22023", "''": "42602", "'t'": "42P01", "'v'": "42809", "'skein.nodes'": "42809"} {
		harness.Refused(t, c, "CALL skein.check_consistency("+argument+")", code)
	}
	harness.Refused(t, c, "CALL skein.set_setting('scrub_interval', '1ms')", "22023")
	harness.MustExec(t, c, "SET ROLE plain")
	harness.Refused(t, c, "CALL skein.check_consistency()", "42501")
}

// No change of a definition may look like a difference, neither to a check after it nor to one in the background.
func TestReplicasAgreeThroughDefinitions(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	forEachSuite(t, regexp.MustCompile(`^(alter_columns|enum_types|table_lifetimes)\.`), checkThroughDefinitions)
}

func checkThroughDefinitions(t *testing.T, _ string, records []slt.Record) {
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	observer := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, observer, harness.Workers)
	harness.AwaitConsistent(t, observer)
	harness.MustExec(t, observer, "CALL skein.set_setting('consistency_check_interval', '1s')")
	checkRecords(t, harness.Dial(t, cluster.Flight), records, func(ctx context.Context, c *client.Client, r slt.Record) error {
		if err := checkOnce(ctx, c, r); err != nil || !strings.Contains(strings.ToUpper(r.SQL), "ALTER ") {
			return err
		}
		rows, err := harness.Query(ctx, observer, "CALL skein.check_consistency()")
		if rows = slices.DeleteFunc(rows, func(row string) bool { return strings.Contains(row, ",consistent,") }); len(rows) > 0 {
			return fmt.Errorf("the check has found %q", rows)
		}
		return err
	})
	for _, w := range cluster.Workers {
		if log := w.Stderr.String(); strings.Contains(log, "the replicas of a group differ") {
			t.Error(log)
		}
	}
}
