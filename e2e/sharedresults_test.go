package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func sharedResults(t *testing.T, server *harness.DevServer) int64 {
	n, err := devMetric(harness.Context(t), server.HTTP, "skein_gateway_shared_results_total")
	harness.NoError(t, err)
	return n
}

// Each viewer adds a row and must find it, by a query that the others send too. The query cache does not serve a median.
func TestIdenticalQueriesSeeEarlierWrites(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	admin := harness.Dial(t, server.Flight)
	harness.MustExec(t, admin, "CREATE TABLE hits AS SELECT now() AS at, -1 AS viewer, i AS n FROM range(600000) r(i)")
	harness.MustExec(t, admin, "ANALYZE hits")
	const viewers = 6
	const panel = `SELECT string_agg('<' || viewer || ':' || last || '>', ''), max(middle)
		FROM (SELECT viewer, max(n) AS last, median(n) AS middle FROM hits WHERE at <= now() GROUP BY viewer) s`
	var sessions []panelSession
	for range viewers {
		sessions = append(sessions, panelSession{t, harness.Dial(t, server.Flight)})
	}
	next := 0
	harness.Eventually(t, "shared results", func(context.Context) error {
		var group errgroup.Group
		for viewer, s := range sessions {
			group.Go(func() error { return s.findOwnRows(panel, viewer, next, next+5) })
		}
		harness.NoError(t, group.Wait())
		next += 5
		if sharedResults(t, server) < 10 {
			return errors.New("few queries have overlapped")
		}
		return nil
	})
}

func (s panelSession) findOwnRows(panel string, viewer, first, end int) error {
	ctx := harness.Context(s.t)
	for n := first; n < end; n++ {
		if _, err := harness.Query(ctx, s.c, fmt.Sprintf("INSERT INTO hits VALUES (now(), %d, %d) RETURNING n", viewer, n)); err != nil {
			return err
		}
		rows, err := harness.Query(ctx, s.c, panel)
		if err != nil {
			return err
		}
		if !strings.Contains(rows[0], fmt.Sprintf("<%d:%d>", viewer, n)) {
			return fmt.Errorf("viewer %d misses its row %d: %s", viewer, n, rows[0])
		}
	}
	return nil
}

// In each case the sessions send the same text at once, and none may get the result of another.
func TestQueriesThatShareNoResult(t *testing.T) {
	t.Parallel()
	const panel = "SELECT median(n) FROM hits"
	for name, c := range map[string]struct{ flag, setUp, query string }{
		"server":      {"0", "SET TimeZone = UTC", panel},
		"session":     {"auto", "SET query_cache = off", panel},
		"transaction": {"auto", "BEGIN", panel},
		"timeout":     {"auto", "SET statement_timeout = '4s'", panel},
		"role":        {"auto", "SET ROLE viewer#", panel},
		"time zone":   {"auto", "SET TimeZone = 'Etc/GMT+#'", panel},
		"setting":     {"auto", "SET app.viewer = '#'", panel + " WHERE n > current_setting('app.viewer')::int"},
		"volatile":    {"auto", "SET TimeZone = UTC", "SELECT median(n * random()) FROM hits"},
		"process id":  {"auto", "SET TimeZone = UTC", "SELECT median(n), pg_backend_pid() FROM hits"},
		"temporary":   {"auto", "CREATE TEMP TABLE own AS SELECT # AS least", panel + ", own WHERE n > own.least"},
	} {
		t.Run(name, func(t *testing.T) {
			server := harness.StartDev(t, ":memory:", "--init-privileges", "--query-cache", c.flag)
			admin := panelSession{t, harness.Dial(t, server.Flight)}
			admin.do("CREATE TABLE hits AS SELECT i AS n FROM range(600000) r(i)", "ANALYZE hits", "GRANT SELECT ON hits TO PUBLIC")
			var sessions []panelSession
			for _, viewer := range []string{"1", "2", "3", "4"} {
				admin.do("CREATE ROLE viewer" + viewer)
				s := panelSession{t, harness.Dial(t, server.Flight)}
				s.do(strings.ReplaceAll(c.setUp, "#", viewer))
				sessions = append(sessions, s)
			}
			var group errgroup.Group
			for _, s := range sessions {
				group.Go(func() (err error) {
					for run := 0; run < 4 && err == nil; run++ {
						_, err = harness.Query(harness.Context(t), s.c, c.query)
					}
					if name == "timeout" && err != nil && strings.Contains(err.Error(), "57014") { // The machine may be busy.
						return nil
					}
					return err
				})
			}
			harness.NoError(t, group.Wait())
			if shared := sharedResults(t, server); shared > 0 {
				t.Errorf("%v results were shared", shared)
			}
		})
	}
}

// The error comes late, so the first query has usually abandoned its run by then. Each must still get the error itself.
func TestIdenticalQueriesFailAlike(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	panelSession{t, harness.Dial(t, server.Flight)}.do("CREATE TABLE hits AS SELECT i AS n FROM range(600000) r(i)", "ANALYZE hits")
	const failing = "SELECT 1 / (count(*) - 600000) FROM (SELECT DISTINCT md5(repeat(n::text, 50)) FROM hits) s"
	outcomes := make(chan error)
	const viewers = 3
	for range viewers {
		c := harness.Dial(t, server.Flight)
		go func() {
			_, err := harness.Query(harness.Context(t), c, failing)
			outcomes <- err
		}()
	}
	for range viewers {
		if err := <-outcomes; err == nil || !strings.Contains(err.Error(), "22012") {
			t.Errorf("got %v, want a division by zero", err)
		}
	}
}

// Most of the queries wait for one run, and have no fragments on any worker. A dead worker must not hide that.
func TestCancelOfIdenticalQueriesThroughAnotherGateway(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cl := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2)
	cl.StartAll()
	cl.AwaitAll()
	here, there := panelSession{t, harness.Dial(t, cl.Flights[0])}, panelSession{t, harness.Dial(t, cl.Flights[1])}
	harness.AwaitNodes(t, here.c, harness.Workers)
	here.do("CREATE TABLE hits WITH (replicas = 3) AS SELECT i AS n FROM range(600000) r(i)", "ANALYZE hits")
	cl.Workers[harness.Workers-1].Kill()
	harness.Until(t, here.c, "SELECT sum(n) > 0 FROM hits", "true")
	const endless, viewers = "SELECT sum(a.n # b.n) FROM hits a, hits b", 4
	outcomes := make(chan error, viewers)
	for range viewers {
		c := harness.Dial(t, cl.Flights[0])
		go func() {
			_, err := harness.Query(harness.Context(t), c, endless)
			outcomes <- err
		}()
	}
	const running = " FROM skein.queries WHERE statement = '" + endless + "'"
	harness.Until(t, here.c, "SELECT count(*)"+running+" AND started < now() - interval '1 second'", fmt.Sprint(viewers))
	for _, id := range here.rows("SELECT query_id" + running + " ORDER BY started") {
		there.do("CALL skein.cancel_query('" + id + "')")
		harness.Eventually(t, "the cancel", func(context.Context) error {
			if left := here.rows("SELECT query_id" + running + " AND query_id = '" + id + "'"); len(left) > 0 {
				return errors.New("the query is still running")
			}
			return nil
		})
		if err := <-outcomes; err == nil || !strings.Contains(err.Error(), "57014") {
			t.Fatalf("got %v, want a cancel", err)
		}
	}
}
