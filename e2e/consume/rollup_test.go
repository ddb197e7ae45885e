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
