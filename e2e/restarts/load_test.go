package restarts

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const (
	batchRows = 1000
	// firstBatches exceed the 64 MiB of a load that the gateway keeps in memory, and the buffers on the way there.
	firstBatches = 80
)

var filler = strings.Repeat("x", 1000)

// load is a client that sends a batch of consecutive ids whenever the test says so.
type load struct {
	table   string
	batches chan int // their first ids
	done    chan error
	rows    int
}

func startLoad(table string, run func(table string, batches <-chan int) error) *load {
	l := &load{table: table, batches: make(chan int), done: make(chan error, 1)}
	go func() { l.done <- run(table, l.batches) }()
	return l
}

func (l *load) send(t *testing.T, batches int) {
	for range batches {
		select {
		case l.batches <- l.rows:
			l.rows += batchRows
		case err := <-l.done:
			t.Fatalf("the load of %s has ended after %d rows: %v", l.table, l.rows, err)
		}
	}
}

func (c *cluster) ingest(table string, batches <-chan int) error {
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "s", Type: arrow.BinaryTypes.String}}, nil)
	rows := array.ReaderFromIter(schema, func(yield func(arrow.RecordBatch, error) bool) {
		b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
		for first := range batches {
			for i := range batchRows {
				b.Field(0).(*array.Int64Builder).Append(int64(first + i))
				b.Field(1).(*array.StringBuilder).Append(filler)
			}
			if !yield(b.NewRecordBatch(), nil) {
				return
			}
		}
	})
	_, err := c.admin.Ingest(c.T.Context(), client.Table{Name: table}, client.CreateAppend, rows)
	return err
}

// copyIn loads in a transaction.
func (c *cluster) copyIn(table string, batches <-chan int) error {
	conn, ctx := c.connect(), c.T.Context()
	if err := conn.Exec(ctx, "BEGIN").Close(); err != nil {
		return err
	}
	from, to := io.Pipe()
	defer from.CloseWithError(nil)
	go func() {
		defer to.CloseWithError(nil)
		for first := range batches {
			var text []byte
			for i := range batchRows {
				text = fmt.Appendf(text, "%d\t%s\n", first+i, filler)
			}
			if _, err := to.Write(text); err != nil {
				return
			}
		}
	}()
	if _, err := conn.CopyFrom(ctx, from, "COPY "+table+" FROM STDIN"); err != nil {
		return err
	}
	return conn.Exec(ctx, "COMMIT").Close()
}

// loadThrough restarts every worker during some loads. Their clients pause while a worker is away, and end after the last.
func (c *cluster) loadThrough(end func(*harness.Process)) {
	c.exec("CREATE TABLE keyed (id bigint PRIMARY KEY, s text)", "CREATE TABLE copied (id bigint PRIMARY KEY, s text) WITH (tablets = 3)")
	loads := []*load{startLoad("keyed", c.ingest), startLoad("created", c.ingest), startLoad("copied", c.copyIn)}
	for worker, batches := range []int{firstBatches, 15, 15} {
		for _, l := range loads {
			l.send(c.T, batches)
		}
		c.restart(worker, end)
	}
	for _, l := range loads {
		close(l.batches)
		harness.NoError(c.T, <-l.done)
		harness.ExpectRows(c.T, c.admin, "SELECT count(*), count(DISTINCT id), max(id) + 1, min(length(s)) FROM "+l.table,
			fmt.Sprintf("%d,%[1]d,%[1]d,%d", l.rows, len(filler)))
	}
}

func TestLoadsWithoutACopyOutlastARollingRestart(t *testing.T) {
	t.Setenv("SKEIN_GRACE", "50s") // A worker stops as soon as the loads have left it, however slow the machine is.
	c := start(t, "", "--spill-limit", "1MiB")
	c.loadThrough((*harness.Process).Stop)
	c.expectLog("without a copy of its rows", 3)
	c.expectLog("has left a worker that stops", 1)
}

func TestLoadsOutlastARollingUpgrade(t *testing.T) {
	t.Setenv("SKEIN_GRACE", "50s") // as above
	c := start(t, harness.LastRelease)
	c.loadThrough((*harness.Process).Stop)
	c.expectLog("has left a worker that stops", 1)
}

func TestLoadsOutlastKills(t *testing.T) {
	c := start(t, "")
	c.loadThrough((*harness.Process).Kill)
	c.expectLog("its rows are sent again", 3)
}
