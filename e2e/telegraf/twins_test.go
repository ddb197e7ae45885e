package telegraf

import (
	"context"
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
	"skein/internal/base/sqllex"
)

// twins is Skein and a PostgreSQL that gets the same metrics, through one agent with one connection.
type twins struct {
	*metrics
	t        *testing.T
	skeinURL string
	settings string
	agents   []*agent // those that write to Skein
	postgres *scratchpg.Server
	oracle   *agent
	repeats  bool // whether Skein may have a row twice
}

func newTwins(t *testing.T, skeinAddress, settings string) *twins {
	w := &twins{metrics: newMetrics(), t: t, settings: settings, postgres: scratchpg.StartFromTemplate(t)}
	w.skeinURL = "postgres://telegraf@" + skeinAddress + "/skein?sslmode=disable"
	w.oracle = startAgent(t, w.postgres.URL(), settings)
	return w
}

// addAgent starts an agent that writes to Skein.
func (w *twins) addAgent(connections int) *agent {
	a := startAgent(w.t, fmt.Sprint(w.skeinURL, "&pool_max_conns=", connections), w.settings)
	w.agents = append(w.agents, a)
	return a
}

// toOracle gives metrics to PostgreSQL's agent, and returns them for one of Skein's.
func (w *twins) toOracle(lines string) string {
	w.oracle.flush(lines)
	return lines
}

// next is toOracle with a new batch.
func (w *twins) next() string { return w.toOracle(w.batch(200)) }

// The comment tells Telegraf which columns are tags.
const columnsQuery = `SELECT table_name, column_name, data_type, is_nullable,
	col_description(format('%I.%I', table_schema, table_name)::regclass::oid, ordinal_position)
	FROM information_schema.columns WHERE table_schema = 'public' ORDER BY 1, 2`

// awaitSame waits until Skein has the tables and rows of PostgreSQL.
func (w *twins) awaitSame() {
	w.t.Helper()
	w.oracle.awaitFlushed()
	queries := []string{columnsQuery}
	selection := "SELECT *"
	if w.repeats {
		selection = "SELECT DISTINCT *"
	}
	for _, table := range w.postgres.SQL("SELECT table_name FROM information_schema.tables WHERE table_schema = 'public'") {
		queries = append(queries, selection+" FROM "+sqllex.QuoteName(table)+" ORDER BY 1")
	}
	// An agent with several connections writes in the background, so the rows may still be missing.
	for _, query := range queries {
		harness.Eventually(w.t, "the tables", func(ctx context.Context) error {
			if n := w.losses(); n > w.oracle.losses() {
				w.t.Fatalf("Telegraf has discarded data %d times, and %d times with PostgreSQL", n, w.oracle.losses())
			}
			return w.postgres.Compare(ctx, w.skeinURL, query)
		})
	}
}

func (w *twins) losses() (n int) {
	for _, a := range w.agents {
		n += a.losses()
	}
	return n
}
