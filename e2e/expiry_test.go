package e2e

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// sampleOf returns the value of one series at a metrics endpoint.
func sampleOf(t *testing.T, address, series string) float64 {
	t.Helper()
	response, err := http.Get("http://" + address + "/metrics")
	harness.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	harness.NoError(t, err)
	_, rest, _ := strings.Cut(string(body), "\n"+series+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	harness.NoError(t, err)
	return value
}

func expiryJob(table string) string {
	return "SELECT state, note, error FROM skein.jobs WHERE kind = 'expiry' AND table_name = '" + table + "'"
}

func TestExpiryRemovesOnlyExpiredRows(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files)
	dial := func() *client.Client {
		return harness.DialAs(t, "grpc+tls://"+server.Flight, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})
	}
	c, holder := dial(), dial()
	harness.MustExec(t, c, `
		CREATE TABLE t (id int PRIMARY KEY, code text UNIQUE, at timestamptz) WITH (tablets = 2);
		INSERT INTO t VALUES (1, 'old', '2020-01-01'), (2, 'null', NULL), (3, 'future', '2200-01-01'), (4, 'soon', now()),
			(5, 'locked', '2020-01-01'), (6, 'shared', '2020-01-01'), (7, 'renewed', '2020-01-01');
		SET TimeZone = 'America/Los_Angeles';
		CREATE TABLE west WITH (ttl = '1 hour') AS SELECT now()::timestamp - n * interval '45 minutes' AS at, n FROM generate_series(0, 3) n;
		CREATE TABLE days WITH (ttl = '1 month') AS SELECT current_date - n AS day, n FROM (VALUES (27), (33)) v (n);
		CREATE TABLE added AS SELECT 1 AS n;
		ALTER TABLE added ADD at timestamp(0) DEFAULT '2020-01-01', SET (ttl = '1 day')`)
	before, err := harness.Query(harness.Context(t), c, "SELECT clock_timestamp()::text")
	harness.NoError(t, err)
	harness.MustExec(t, holder, `BEGIN; SELECT 1 FROM t WHERE id = 5 FOR UPDATE; SELECT 1 FROM t WHERE id = 6 FOR SHARE;
		UPDATE t SET at = '2200-01-01' WHERE id = 7`)
	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '1 second')")
	harness.Until(t, c, "SELECT code FROM t ORDER BY id", "null", "future", "locked", "shared", "renewed")
	harness.ExpectRows(t, holder, "SELECT count(*) FROM t", "7")
	harness.MustExec(t, holder, "COMMIT; ALTER TABLE t RENAME at TO seen")
	harness.Until(t, c, "SELECT code FROM t ORDER BY id", "null", "future", "renewed")
	harness.Until(t, c, expiryJob("t"), "done,4 rows removed,")
	harness.MustExec(t, c, "INSERT INTO t VALUES (1, 'old', NULL)")
	harness.Refused(t, c, "INSERT INTO t VALUES (8, 'renewed', NULL)", "23505")

	harness.Until(t, c, "SELECT n FROM west ORDER BY n", "0", "1")
	harness.Until(t, c, "SELECT n FROM days", "27")
	harness.Until(t, c, "SELECT count(*) FROM added", "0")
	harness.Until(t, c, expiryJob("added"), "done,1 row removed,")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t AS OF SYSTEM TIME '"+before[0]+"'", "7")
}

func TestExpiryDecodesNoExpiredSegment(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	const rows = "INSERT INTO t SELECT n, timestamp '%s' + n * interval '1 second' FROM generate_series(1, 140000) n"
	harness.MustExec(t, c, "CREATE TABLE t (n int, at timestamp); "+fmt.Sprintf(rows, "2020-01-01")+"; "+fmt.Sprintf(rows, "2200-01-01"))
	plan, err := harness.Query(harness.Context(t), c, "EXPLAIN ANALYZE DELETE FROM t WHERE at >= '2100-01-01'")
	harness.NoError(t, err)
	harness.NoError(t, harness.ContainsAll(strings.Join(plan, "\n"), "actual rows=140000", "skipped 4 of 4 segments"))

	decoded := func() float64 {
		return sampleOf(t, server.HTTP, `skein_store_cache_requests_total{result="miss"}`) + sampleOf(t, server.HTTP, `skein_store_cache_requests_total{result="hit"}`)
	}
	before := decoded()
	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '1 day')")
	harness.Until(t, c, expiryJob("t"), "done,140000 rows removed,")
	if after, counted := decoded(), sampleOf(t, server.HTTP, "skein_gateway_expired_rows_total"); after != before || counted != 140000 {
		t.Errorf("%v column chunks were read, and %v rows counted", after-before, counted)
	}

	// The job goes on after a crash. A segment with a NULL or a young row is read.
	server.Kill()
	c = harness.Dial(t, harness.StartDev(t, data).Flight)
	harness.MustExec(t, c, "ALTER TABLE t RESET (ttl); INSERT INTO t VALUES (1, '2020-01-01'), (2, NULL); INSERT INTO t VALUES (3, '2020-01-01'), (4, now())")
	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '1 day')")
	harness.Until(t, c, expiryJob("t"), "done,140002 rows removed,")
	harness.ExpectRows(t, c, "SELECT n FROM t ORDER BY n", "2", "4")
}

// TestExpiryBesideWriters renews random expired rows while two gateways remove them. No write
// may fail, and no renewed row may be lost.
func TestExpiryBesideWriters(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	cluster.AwaitAll()
	c, other := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.AwaitNodes(t, c, 3)
	harness.MustCreate(t, c, "CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, at timestamptz) WITH (tablets = 2, ttl = '1 second')")

	const writers, rounds, rows = 3, 12, 40
	var writing sync.WaitGroup
	var renewed [writers]int
	for w := range writers {
		conn, random := harness.Dial(t, cluster.Flights[w%2]), rand.New(rand.NewPCG(1, uint64(w)))
		writing.Go(func() {
			for round := range rounds {
				first := (w*rounds + round) * rows
				_, err := conn.Exec(t.Context(), fmt.Sprintf("INSERT INTO t SELECT n, n, '2020-01-01' FROM generate_series(%d, %d) n", first, first+rows-1))
				for _, n := range random.Perm(rows)[:rows/2] {
					statement := fmt.Sprintf("UPDATE t SET at = '2200-01-01' WHERE id = %d RETURNING id", first+n)
					if n%2 == 0 {
						statement = fmt.Sprintf("INSERT INTO t VALUES (%d, %[1]d, '2200-01-01') ON CONFLICT (id) DO UPDATE SET at = excluded.at RETURNING id", first+n)
					}
					var changed []string
					if err == nil {
						changed, err = harness.Query(t.Context(), conn, statement)
					}
					renewed[w] += len(changed)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writing.Wait()
	const counts = "SELECT count(*), count(*) FILTER (WHERE at > now()) FROM t"
	want := fmt.Sprintf("%d,%[1]d", renewed[0]+renewed[1]+renewed[2])
	harness.Until(t, c, counts, want)

	// Expiry goes on after a split, and after the loss of a gateway and a worker.
	tablets, err := harness.Query(harness.Context(t), c, "SELECT min(tablet_id) FROM skein.tablets")
	harness.NoError(t, err)
	harness.MustExec(t, c, "INSERT INTO t SELECT n, n, now() FROM generate_series(10000, 20000) n; CALL skein.split_tablet("+tablets[0]+")")
	cluster.Gateways[0].Kill()
	cluster.Workers[0].Kill()
	harness.Eventually(t, "a write", func(ctx context.Context) error {
		_, err := other.Exec(ctx, "INSERT INTO t VALUES (-1, -1, now()) ON CONFLICT DO NOTHING")
		return err
	})
	harness.Until(t, other, counts, want)
	harness.Until(t, other, "SELECT state FROM skein.jobs WHERE kind = 'expiry'", "done")
}

// TestExpiryStopsWithItsTTL resets the ttl during a pass of many transactions.
func TestExpiryStopsWithItsTTL(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT date '2020-01-01' AS day FROM generate_series(1, 4000000)")
	count := func() []string {
		rows, err := harness.Query(harness.Context(t), c, "SELECT count(*) FROM t")
		harness.NoError(t, err)
		return rows
	}
	for _, stop := range []string{"SET (ttl = '100 years')", "RESET (ttl)"} {
		before := count()
		harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '1 day')")
		harness.Eventually(t, "the first delete", func(context.Context) error {
			if slices.Equal(before, count()) {
				return fmt.Errorf("%v rows are left", before)
			}
			return nil
		})
		harness.MustExec(t, c, "ALTER TABLE t "+stop)
		left := count()
		harness.Until(t, c, "SELECT state FROM skein.jobs", "done")
		harness.ExpectRows(t, c, "SELECT count(*) FROM t", left...)
		if left[0] == "0" {
			break // The pass was quicker.
		}
	}
}
