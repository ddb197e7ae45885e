package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// batch is one ingest: rows (tag, 0) to (tag, rows-1), all or none of which
// are stored.
type batch struct {
	tag   string
	table string
	rows  int
}

// history is what the writers of a crash test have tried and been told.
type history struct {
	mu        sync.Mutex
	attempted map[string]batch
	acked     map[string]bool
}

func (h *history) attempt(b batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.attempted[b.tag] = b
}

func (h *history) ack(b batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.acked[b.tag] = true
}

var batchSchema = arrow.NewSchema([]arrow.Field{
	{Name: "tag", Type: arrow.BinaryTypes.String},
	{Name: "n", Type: arrow.PrimitiveTypes.Int64},
}, nil)

// reader streams the batch's rows as several record batches.
func (b batch) reader() (array.RecordReader, error) {
	const chunk = 4096
	var records []arrow.RecordBatch
	builder := array.NewRecordBuilder(memory.DefaultAllocator, batchSchema)
	defer builder.Release()
	for from := 0; from < b.rows; from += chunk {
		for n := from; n < min(from+chunk, b.rows); n++ {
			builder.Field(0).(*array.StringBuilder).Append(b.tag)
			builder.Field(1).(*array.Int64Builder).Append(int64(n))
		}
		records = append(records, builder.NewRecordBatch())
	}
	return array.NewRecordReader(batchSchema, records)
}

func (b batch) ingest(ctx context.Context, c *client.Client) error {
	rows, err := b.reader()
	if err != nil {
		return err
	}
	defer rows.Release()
	n, err := c.Ingest(ctx, client.Table{Name: b.table}, client.Append, rows)
	if err == nil && n != int64(b.rows) {
		return fmt.Errorf("%d rows acknowledged of %d", n, b.rows)
	}
	return err
}

// check compares what tables hold with what was promised.
func (h *history) check(ctx context.Context, c *client.Client, tables []string) error {
	found := map[string]bool{}
	for _, table := range tables {
		rows, err := harness.Query(ctx, c, "SELECT tag, count(*), min(n), max(n), sum(n) FROM "+table+" GROUP BY tag")
		if err != nil {
			return fmt.Errorf("reading %s: %w", table, err)
		}
		for _, row := range rows {
			tag, counts, _ := strings.Cut(row, ",")
			b, ok := h.attempted[tag]
			if !ok || b.table != table {
				return fmt.Errorf("%s holds batch %q, which nobody wrote to it", table, tag)
			}
			if want := fmt.Sprintf("%d,0,%d,%d", b.rows, b.rows-1, b.rows*(b.rows-1)/2); counts != want {
				return fmt.Errorf("batch %s in %s is (count, min, max, sum) %s, want %s", tag, table, counts, want)
			}
			found[tag] = true
		}
	}
	for tag := range h.acked {
		if !found[tag] {
			return fmt.Errorf("batch %s was acknowledged and is lost", tag)
		}
	}
	return nil
}

// crashTables are written to in turn: one participant, and several.
var crashTables = map[string]string{
	"single": "CREATE TABLE single (tag TEXT, n BIGINT, PRIMARY KEY (tag, n)) WITH (tablets = 1)",
	"spread": "CREATE TABLE spread (tag TEXT, n BIGINT, PRIMARY KEY (tag, n)) PARTITION BY HASH (n) WITH (tablets = 3)",
}

// TestCrashDuringIngest kills the server in the middle of ingests, again and
// again, and checks after each restart that every acknowledged batch is there
// once and whole, and no other batch in part.
func TestCrashDuringIngest(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const rounds, writers = 20, 2
	data, tables := t.TempDir(), []string{"single", "spread"}
	r := rand.New(rand.NewPCG(20, 26))
	h := &history{attempted: map[string]batch{}, acked: map[string]bool{}}
	server := harness.StartDev(t, data)
	for _, table := range tables {
		harness.MustExec(t, harness.Dial(t, server.Flight), crashTables[table])
	}
	for round := range rounds {
		ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
		// The kill comes when so many batches have begun, so that it meets them
		// at any age.
		begun := make(chan struct{}, 1000)
		killAfter := r.IntN(5)
		var group sync.WaitGroup
		for w := range writers {
			c, seed := harness.Dial(t, server.Flight), r.Uint64()
			group.Go(func() {
				sizes := rand.New(rand.NewPCG(seed, 1))
				for i := 0; ; i++ {
					b := batch{tag: fmt.Sprintf("r%d-w%d-%d", round, w, i), table: tables[(w+i)%2], rows: 1 + sizes.IntN(30)*sizes.IntN(1000)}
					h.attempt(b)
					begun <- struct{}{}
					if b.ingest(ctx, c) != nil {
						return
					}
					h.ack(b)
				}
			})
		}
		for range killAfter + writers {
			select {
			case <-begun:
			case <-ctx.Done():
				t.Fatalf("round %d: writers are stuck:\n%s", round, server.Stderr.String())
			}
		}
		server.Kill()
		group.Wait()
		server = harness.StartDev(t, data)
		if err := h.check(ctx, harness.Dial(t, server.Flight), tables); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		cancel()
	}
	server.Stop()
	t.Logf("%d batches attempted, %d acknowledged", len(h.attempted), len(h.acked))
	if len(h.acked) == 0 || len(h.acked) == len(h.attempted) {
		t.Errorf("%d of %d batches acknowledged: nothing was put to the test", len(h.acked), len(h.attempted))
	}
}

func TestHistoryCheckFindsLosses(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	for _, ddl := range crashTables {
		harness.MustExec(t, c, ddl)
	}
	whole, half := batch{"whole", "single", 10}, batch{"half", "spread", 10}
	for _, b := range []batch{whole, half} {
		if err := b.ingest(harness.Context(t), c); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		attempted []batch
		acked     []string
		want      string
	}{
		{[]batch{whole, half}, []string{"whole", "half"}, ""},
		{[]batch{whole, half}, nil, ""},
		{[]batch{whole, {"half", "spread", 11}}, nil, "batch half in spread"},
		{[]batch{whole}, nil, "which nobody wrote"},
		{[]batch{whole, half}, []string{"gone"}, "acknowledged and is lost"},
	} {
		h := &history{attempted: map[string]batch{}, acked: map[string]bool{}}
		for _, b := range tc.attempted {
			h.attempt(b)
		}
		for _, tag := range tc.acked {
			h.ack(batch{tag: tag})
		}
		err := h.check(harness.Context(t), c, []string{"single", "spread"})
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%v, acknowledged %v: %v, want %q", tc.attempted, tc.acked, err, tc.want)
		}
	}
}

// TestClusterSurvivesWorkers kills each worker of three in turn: queries and
// writes go on with the others, and nothing acknowledged is lost.
func TestClusterSurvivesWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartCluster(t)
	conn := harness.Dial(t, c.Flight)
	table := "CREATE TABLE IF NOT EXISTS spread (tag TEXT, n BIGINT, PRIMARY KEY (tag, n)) PARTITION BY HASH (n) WITH (tablets = 3, replicas = 3)"
	harness.Eventually(t, "creating the table", func(ctx context.Context) error {
		_, err := conn.Exec(ctx, table)
		return err
	})
	h := &history{attempted: map[string]batch{}, acked: map[string]bool{}}
	write := func(tag string) {
		t.Helper()
		attempt := 0
		harness.Eventually(t, "writing "+tag, func(ctx context.Context) error {
			attempt++ // a failed write may have happened: the next has a name of its own
			b := batch{fmt.Sprintf("%s-%d", tag, attempt), "spread", 1000}
			h.attempt(b)
			err := b.ingest(ctx, conn)
			if err == nil {
				h.ack(b)
			}
			return err
		})
	}
	check := func(when string) {
		t.Helper()
		harness.Eventually(t, "reading "+when, func(ctx context.Context) error { return h.check(ctx, conn, []string{"spread"}) })
	}
	write("before")
	check("before")
	for i := range c.Workers {
		c.Workers[i].Kill()
		write(fmt.Sprintf("without-%d", i+1))
		check(fmt.Sprintf("without worker %d", i+1))
		c.StartWorker(i)
		write(fmt.Sprintf("with-%d-again", i+1))
	}
	check("at the end")
	c.Gateways[0].Stop()
	c.AwaitWorkers()
	for _, w := range slices.Backward(c.Workers) {
		w.Stop()
	}
	if len(h.acked) != 1+2*len(c.Workers) {
		t.Errorf("%d batches acknowledged", len(h.acked))
	}
}
