package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// moment is a time, with the answers that a table gave then.
type moment struct {
	time    string
	answers map[string][]string // by query, with %s for the table
}

// noteMoment runs queries on table h and notes the time.
func noteMoment(t *testing.T, c *client.Client, queries ...string) moment {
	t.Helper()
	m := moment{answers: map[string][]string{}}
	for _, query := range queries {
		rows, err := harness.Query(harness.Context(t), c, fmt.Sprintf(query, "h"))
		harness.NoError(t, err)
		m.answers[query] = rows
	}
	now, err := harness.Query(harness.Context(t), c, "SELECT now()::text")
	harness.NoError(t, err)
	m.time = now[0]
	return m
}

func (m moment) table() string { return "h AS OF SYSTEM TIME '" + m.time + "'" }

func (m moment) expect(t *testing.T, c *client.Client) {
	t.Helper()
	for query, want := range m.answers {
		harness.ExpectRows(t, c, fmt.Sprintf(query, m.table()), want...)
	}
}

// A table's past outlives a split, a merge, a move and a restart. VACUUM ends it on all
// replicas, but not for a transaction of another gateway.
func TestHistoryOutlivesTabletsUntilVacuum(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.MustExec(t, c, "CALL skein.set_setting('rebalance', 'false')") // A tablet has one job at a time.
	harness.MustCreate(t, c, "CREATE TABLE h (k BIGINT PRIMARY KEY, v BIGINT, s TEXT) WITH (tablets = 1, replicas = 1)")
	harness.MustExec(t, c, "CREATE INDEX ON h (v)")
	queries := []string{
		"SELECT count(*), min(k), max(v) FROM %s", "SELECT sum(k * v) FROM %s", "SELECT * FROM %s WHERE k IN (7, 2999) ORDER BY k",
		"SELECT k FROM %s WHERE v = 21", "SELECT * FROM %s ORDER BY v DESC, k LIMIT 3",
	}
	var past []moment
	for _, change := range []string{
		"INSERT INTO h SELECT g, 3 * g, md5(g::text) FROM generate_series(0, 2999) AS s (g)",
		"UPDATE h SET v = -v WHERE k % 7 = 0",
		"DELETE FROM h WHERE k > 2000",
		"ALTER TABLE h DROP COLUMN s",
		"TRUNCATE h",
		"INSERT INTO h SELECT g, g FROM generate_series(0, 2999) AS s (g)",
	} {
		harness.MustExec(t, c, change)
		past = append(past, noteMoment(t, c, queries...))
	}
	expectPast := func() {
		t.Helper()
		for _, m := range past {
			m.expect(t, c)
		}
	}
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%s)", tabletsOf(t, c, "h")[0]))
	expectPast()
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.merge_tablets(%s)", strings.Join(tabletsOf(t, c, "h"), ", ")))
	expectPast()
	holder, err := harness.Query(harness.Context(t), c, "SELECT node_id FROM skein.replicas WHERE tablet_id = "+tabletsOf(t, c, "h")[0])
	harness.NoError(t, err)
	from := int(holder[0][0] - '1')
	to := (from + 1) % 3
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.move_replica(%s, %d, %d)", tabletsOf(t, c, "h")[0], from+1, to+1))
	cluster.Workers[to].Kill()
	cluster.StartWorker(to)
	harness.Eventually(t, "reading after the restart", func(ctx context.Context) error {
		_, err := harness.Query(ctx, c, "SELECT count(*) FROM h")
		return err
	})
	expectPast()

	reader, last := harness.Dial(t, cluster.Flights[1]), past[len(past)-1]
	harness.MustExec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	harness.ExpectRows(t, reader, "SELECT count(*) FROM h", "3000")
	harness.MustExec(t, c, "DELETE FROM h WHERE k >= 10")
	harness.MustExec(t, c, "VACUUM h")
	harness.ExpectRows(t, reader, "SELECT count(*) FROM h WHERE v >= 0", "3000")
	harness.MustExec(t, reader, "COMMIT")
	harness.Refused(t, c, "SELECT * FROM "+past[3].table(), "55000")
	last.expect(t, c)

	harness.MustExec(t, c, "VACUUM")
	_, err = harness.Query(harness.Context(t), c, "SELECT * FROM "+last.table())
	_, oldest, named := strings.Cut(fmt.Sprint(err), "the oldest time available is ")
	if !named {
		t.Fatalf("a read after VACUUM: %v", err)
	}
	last.time = oldest[:strings.Index(oldest, "+00")+3]
	harness.ExpectRows(t, c, "SELECT count(*) FROM "+last.table(), "10")
}
