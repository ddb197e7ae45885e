package restarts

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/e2e/internal/harness"
)

const tableRows = 120_000

func (c *cluster) createTables() {
	c.exec("CREATE TABLE keyed (id bigint PRIMARY KEY, s text, d decimal(10, 2)) WITH (tablets = 3)",
		fmt.Sprintf("INSERT INTO keyed SELECT g, lpad((g %% 7)::text, 8), nullif(g %% 5, 0) FROM generate_series(0, %d) g", tableRows-1),
		"CREATE TABLE keyless AS SELECT id / 4 AS id, 'abcdefgh' AS s FROM keyed")
}

// export is a result whose client reads only when the test says so. It keeps the first column.
type export struct {
	script string
	equal  int // how often each number from 0 on occurs
	next   func() (int64, error, bool)
	got    []int64
	err    error
}

// startExport reads the first row of a script's last statement. Its column WIDE makes the result exceed all buffers.
func (c *cluster) startExport(script string, equal int, rows func(string) iter.Seq2[int64, error]) *export {
	next, stop := iter.Pull2(rows(strings.ReplaceAll(script, "WIDE", "repeat(s, 30)")))
	c.T.Cleanup(stop)
	e := &export{script: script, equal: equal, next: next}
	e.read(1)
	return e
}

func (e *export) read(rows int) {
	for range rows {
		value, err, ok := e.next()
		if err != nil {
			e.err = err
		}
		if err != nil || !ok {
			return
		}
		e.got = append(e.got, value)
	}
}

func (e *export) verify(t *testing.T) {
	if e.read(2 * tableRows); !strings.Contains(e.script, "ORDER BY") {
		slices.Sort(e.got)
	}
	if e.err != nil || len(e.got) != tableRows {
		t.Errorf("%s: %d rows, error %v", e.script, len(e.got), e.err)
		return
	}
	for i, value := range e.got {
		if value != int64(i/e.equal) {
			t.Errorf("%s: row %d is %d", e.script, i, value)
			return
		}
	}
}

func (c *cluster) overFlight(script string) iter.Seq2[int64, error] {
	conn, info := c.describe(script)
	return c.fetch(conn, info.Endpoint[0].Ticket)
}

func (c *cluster) fetch(conn *flightsql.Client, ticket *flight.Ticket) iter.Seq2[int64, error] {
	return func(yield func(int64, error) bool) {
		reader, err := conn.DoGet(c.T.Context(), ticket)
		if err != nil {
			yield(0, err)
			return
		}
		defer reader.Release()
		for reader.Next() {
			for _, value := range reader.RecordBatch().Column(0).(*array.Int64).Int64Values() {
				if !yield(value, nil) {
					return
				}
			}
		}
		if reader.Err() != nil {
			yield(0, reader.Err())
		}
	}
}

func (c *cluster) overPostgreSQL(query string) iter.Seq2[int64, error] {
	result := c.connect().ExecParams(c.T.Context(), query, nil, nil, nil, nil)
	return func(yield func(int64, error) bool) {
		for result.NextRow() {
			if !yield(strconv.ParseInt(string(result.Values()[0]), 10, 64)) {
				return
			}
		}
		if _, err := result.Close(); err != nil {
			yield(0, err)
		}
	}
}

func (c *cluster) overCopy(query string) iter.Seq2[int64, error] {
	conn := c.connect()
	return func(yield func(int64, error) bool) {
		from, to := io.Pipe()
		var copying sync.WaitGroup
		defer copying.Wait()
		defer from.CloseWithError(nil)
		copying.Go(func() {
			_, err := conn.CopyTo(c.T.Context(), to, "COPY ("+query+") TO STDOUT")
			to.CloseWithError(err)
		})
		lines := bufio.NewScanner(from)
		for lines.Scan() {
			if first, _, _ := strings.Cut(lines.Text(), "\t"); !yield(strconv.ParseInt(first, 10, 64)) {
				return
			}
		}
		if lines.Err() != nil {
			yield(0, lines.Err())
		}
	}
}

const resumed = "it is resumed"

func (c *cluster) startExports() []*export {
	return []*export{
		c.startExport("SELECT id, WIDE, d, ARRAY[d], d::numeric, now(), random() FROM keyed", 1, c.overFlight),
		c.startExport("SELECT id, WIDE FROM keyless", 4, c.overFlight),
		c.startExport("SELECT id / 1000, id, WIDE, d FROM keyed ORDER BY 1", 1000, c.overFlight),
		c.startExport("SELECT id, WIDE, d FROM keyless JOIN (SELECT id, d FROM keyed) k USING (id)", 4, c.overFlight),
		c.startExport("SELECT id, WIDE, sum(d::float8 / 3) FROM keyed GROUP BY 1, 2", 1, c.overFlight),
		c.startExport("SELECT id, WIDE, d, count(*) OVER (PARTITION BY id) FROM keyed", 1, c.overFlight),
		c.startExport("SELECT id, WIDE, d FROM keyed", 1, c.overPostgreSQL),
		c.startExport("SELECT id, WIDE FROM keyless", 4, c.overCopy),
	}
}

// outlast restarts every worker, while the clients read a little after each.
func (c *cluster) outlast(exports []*export, end func(*harness.Process)) {
	for worker := range c.Workers {
		c.restart(worker, end)
		for _, e := range exports {
			e.read(tableRows / 4)
		}
	}
	for _, e := range exports {
		e.verify(c.T)
	}
	c.expectLog(resumed, len(exports)/2)
	harness.Watch(c.T, c.Cluster).Await(harness.Context(c.T), "the workers keep nothing", harness.AllIdle)
}

func TestExportsOutlastARollingRestart(t *testing.T) {
	c := start(t, "")
	c.createTables()
	own := "BEGIN; UPDATE keyed SET id = -id WHERE id < 9000; SELECT CASE WHEN id < 9000 THEN -id ELSE id END, WIDE FROM keyed"
	c.outlast(append(c.startExports(), c.startExport(own, 1, c.overFlight)), (*harness.Process).Stop)
}

func TestExportsOutlastARollingUpgrade(t *testing.T) {
	c := start(t, harness.LastRelease)
	c.createTables()
	c.outlast(c.startExports(), (*harness.Process).Stop)
}

func TestExportsKeepTheirSnapshotThroughKills(t *testing.T) {
	c := start(t, "")
	c.createTables()
	c.exec("CREATE TABLE guarded AS SELECT id, s FROM keyed UNION ALL SELECT -1 - id, s FROM keyless",
		"CREATE ROLE reader", "GRANT SELECT ON guarded TO reader", "ALTER TABLE guarded ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY visible ON guarded USING (id >= current_setting('app.least')::int)")
	guarded := c.startExport("SET app.least = 0; SET ROLE reader; SELECT id, WIDE FROM guarded", 1, c.overFlight)
	sample := c.startExport("SELECT id, WIDE FROM keyed WHERE random() < 0.99", 1, c.overFlight)
	exports := append(c.startExports(), guarded)
	c.restart(0, (*harness.Process).Kill)
	c.exec("DELETE FROM keyed WHERE id % 3 = 0", "UPDATE keyless SET id = id + 1 WHERE id % 2 = 0", "INSERT INTO keyed VALUES (-1)",
		"VACUUM keyless", "ALTER POLICY visible ON guarded USING (true)")
	c.split("keyed")
	c.split("keyless")
	c.exec("ALTER TABLE keyed DROP COLUMN d", "ALTER TABLE keyed ADD n int DEFAULT 1", "ALTER TABLE keyless ALTER id TYPE int")
	for worker := range c.Workers {
		c.restart(worker, (*harness.Process).Kill)
	}
	if sample.read(tableRows); harness.ContainsAll(fmt.Sprint(sample.err), "08006", "cannot be resumed", "volatile") != nil {
		t.Errorf("a random sample has %d rows, error %v", len(sample.got), sample.err)
	}
	c.Workers[0].Kill()
	for _, e := range exports {
		e.verify(t)
	}
	c.expectLog(resumed, len(exports)/2)
}
