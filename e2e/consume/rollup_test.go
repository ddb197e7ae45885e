package consume

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

// A rollup counts a backlog, the records of an outage, and those that are read again after a restore.
func TestRollupWaitsForItsConsumer(t *testing.T) {
	r, backup := start(t, 2, "CREATE TABLE t (at timestamptz) WITH (ttl = '1 second')",
		"CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', refresh_every = '100 ms', freeze_after = '1 second') AS SELECT at, count(*) AS n FROM t GROUP BY 1"), t.TempDir()
	send := func(at time.Time) {
		for partition := range int32(2) {
			r.produce(&kgo.Record{Partition: partition, Timestamp: at, Value: fmt.Appendf(nil, `{"at": %q}`, at.Format(time.RFC3339Nano))})
		}
	}
	consumeLater := func(want string) {
		t.Helper()
		harness.Until(t, r.skein, "SELECT as_of - 2 * freeze_after > '"+time.Now().Format(time.RFC3339Nano)+"' FROM skein.materialized_views", "true")
		c := r.consume()
		r.await("SELECT sum(n), max(late_rows), (SELECT count(*) FROM t) FROM r, skein.materialized_views", want+",0,0")
		c.Stop()
	}
	send(time.Now().Add(-time.Hour))
	consumeLater("2")
	r.command("backup", backup, "--addr", r.addr)
	send(time.Now())
	consumeLater("4")

	r.server.Stop()
	r.data = t.TempDir()
	r.startSkein()
	r.command("restore", backup, "--addr", r.addr)
	consumeLater("4")
}

// Each case leaves the rollup without a checkpoint that names the offsets of its renamed table.
func TestRollupFindsTheConsumerOfARenamedTable(t *testing.T) {
	t.Parallel()
	const create, refresh = "CREATE MATERIALIZED VIEW r WITH (freeze_after = '1 second') AS SELECT at, count(*) FROM t GROUP BY 1", "REFRESH MATERIALIZED VIEW r"
	const rename = "ALTER TABLE t RENAME TO renamed"
	// This replaces the state table and stores no checkpoint in it, as a kill at that moment does.
	const loseState = "BEGIN; ALTER MATERIALIZED VIEW r SET (refresh = 'incremental'); " + refresh + "; ROLLBACK"
	for name, change := range map[string]func(r *rig){
		"lost state": func(r *rig) { r.sql(refresh, rename, loseState) },
		"swapped":    func(r *rig) { r.sql(refresh, rename, "CREATE TABLE t (at timestamptz)", loseState) },
		"never seen": func(r *rig) { r.sql(rename) },
		"restored alone": func(r *rig) {
			now, err := harness.Query(harness.Context(r.t), r.skein, "SELECT now()::text")
			harness.NoError(r.t, err)
			r.sql("RESTORE TABLE t AS OF SYSTEM TIME '"+now[0]+"'", refresh, rename, loseState)
		},
		"backup": func(r *rig) {
			backup := r.t.TempDir()
			r.sql(refresh, rename)
			r.command("backup", backup, "--addr", r.addr)
			r.command("restore", backup, "--addr", r.addr, "--replace")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, 1, "CREATE TABLE t (at timestamptz)", create)
			r.seek("earliest")
			r.sql("INSERT INTO t VALUES ('2020-01-01')", "UPDATE skein_offsets_t SET current_as_of = '2020-01-02'")
			change(r)
			r.sql(refresh, refresh, "INSERT INTO renamed VALUES ('2020-01-03')", refresh)
			harness.ExpectRows(t, r.skein, "SELECT count(*) FROM r", "2")
		})
	}
}

func TestRollupIgnoresOtherAndRetiredConsumers(t *testing.T) {
	const frozen = "SELECT table_name FROM skein.materialized_views WHERE frozen_before > '2021-01-01' ORDER BY 1"
	r := start(t, 1, "CREATE TABLE t (at timestamptz)", "CREATE TABLE other AS SELECT timestamptz '2020-01-01' AS at")
	r.seek("earliest")
	r.sql("INSERT INTO t TABLE other", "CREATE MATERIALIZED VIEW fed WITH (freeze_after = '1 second') AS TABLE t",
		"CREATE MATERIALIZED VIEW unfed WITH (freeze_after = '1 second') AS TABLE other")
	harness.ExpectRows(t, r.skein, frozen, "unfed")
	r.sql("UPDATE skein_offsets_t SET current_as_of = 'infinity'", "REFRESH MATERIALIZED VIEW fed")
	harness.ExpectRows(t, r.skein, frozen, "fed", "unfed")
}

func TestRollupWaitsForTheConsumerOfAJoinedTable(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int)", "CREATE TABLE clicks AS SELECT 1 AS id, now() - interval '1 hour' AS at")
	r.seek("earliest")
	r.sql("CREATE MATERIALIZED VIEW r WITH (refresh_every = '100 ms', freeze_after = '1 second') AS SELECT at, count(*) AS n FROM clicks JOIN t USING (id) GROUP BY 1")
	harness.ExpectRows(t, r.skein, "SELECT waits_for, complete_until, frozen_before FROM skein.materialized_views", "public.t,,")
	r.produce(&kgo.Record{Timestamp: time.Now().Add(-2 * time.Hour), Value: []byte(`{"id": 1}`)})
	r.consume()
	r.await("SELECT n, at < frozen_before FROM r, skein.materialized_views", "1,true")
}
