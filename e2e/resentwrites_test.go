package e2e

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// resentWrite is attempt 0 of a named write, whose rows have only the column v.
type resentWrite struct {
	t       *testing.T
	table   string
	rows    int64
	options map[string]string
}

func newResentWrite(t *testing.T, c *client.Client, table, id string, rows int64) resentWrite {
	w := resentWrite{t: t, table: table, rows: rows}
	w.options = map[string]string{"skein.write_id": id, "skein.write_attempt": "0", "skein.write_tablets": strings.Join(w.tablets(c), ",")}
	return w
}

func (w resentWrite) query(c *client.Client, format string) []string {
	w.t.Helper()
	rows, err := harness.Query(harness.Context(w.t), c, fmt.Sprintf(format, w.table))
	if err != nil {
		w.t.Fatal(err)
	}
	return rows
}

func (w resentWrite) tablets(c *client.Client) []string {
	return w.query(c, "SELECT tablet_id FROM skein.tablets WHERE table_name = '%s' ORDER BY 1")
}

// send also fails for a wrong row count.
func (w resentWrite) send(c *client.Client) error {
	schema := arrow.NewSchema([]arrow.Field{{Name: "v", Type: arrow.PrimitiveTypes.Int64}}, nil)
	builder := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	defer builder.Release()
	for v := range w.rows {
		builder.Field(0).(*array.Int64Builder).Append(v)
	}
	batch := builder.NewRecordBatch()
	defer batch.Release()
	rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{batch})
	if err != nil {
		return err
	}
	defer rows.Release()
	n, err := c.IngestWithOptions(harness.Context(w.t), client.Table{Name: w.table}, client.Append, maps.Clone(w.options), rows)
	if err == nil && n != w.rows {
		return fmt.Errorf("the answer is %d rows, want %d", n, w.rows)
	}
	return err
}

func (w resentWrite) expectStored(c *client.Client, when string, rows int64) {
	w.t.Helper()
	got := w.query(c, "SELECT count(*) || '/' || count(DISTINCT v) FROM %s")[0]
	if got != fmt.Sprintf("%d/%[1]d", rows) {
		w.t.Fatalf("%s: the rows and distinct values are %s, want %d", when, got, rows)
	}
}

func TestResentAttemptIsStoredOnce(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	for name, columns := range map[string]string{
		"serial":   "id bigserial PRIMARY KEY, v bigint",
		"uuid":     "id uuid PRIMARY KEY DEFAULT gen_random_uuid(), v bigint UNIQUE",
		"sent":     "v bigint PRIMARY KEY",
		"replaced": "v bigint PRIMARY KEY",
	} {
		for _, rows := range []int64{1, 3, 40_000} {
			table := fmt.Sprint(name, "_", rows)
			t.Run(table, func(t *testing.T) {
				harness.MustExec(t, c, "CREATE TABLE "+table+" ("+columns+") WITH (tablets = 3)")
				w := newResentWrite(t, c, table, "a", rows)
				if name == "replaced" {
					w.options["skein.on_conflict"] = "replace"
				}
				resend := func(when string) {
					for range 4 {
						if err := w.send(c); err != nil {
							t.Fatalf("%s: %v", when, err)
						}
						w.expectStored(c, when, rows)
					}
				}
				resend("at first")
				harness.MustExec(t, c, "ALTER TABLE "+table+" ADD COLUMN more int")
				resend("after ALTER TABLE")
				if table != "serial_1" && table != "replaced_1" { // Each job takes seconds.
					return
				}
				for _, id := range w.tablets(c) {
					harness.MustExec(t, c, "CALL skein.split_tablet("+id+")")
				}
				resend("after splits")
				harness.MustExec(t, c, "CALL skein.merge_tablets("+strings.Join(w.tablets(c)[:2], ", ")+")")
				if err := w.send(c); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
					t.Errorf("after a merge: %v", err)
				}
			})
		}
	}
	harness.AwaitConsistent(t, c) // The aborts on tablets without rows are no partial commits.
}

func TestConcurrentSendingsOfAnAttempt(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	senders := []*client.Client{c, harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)}
	harness.MustExec(t, c, "CREATE TABLE raced (id bigserial PRIMARY KEY, v bigint) WITH (tablets = 4)")
	for round := range 36 {
		w := newResentWrite(t, c, "raced", fmt.Sprint(round), []int64{1, 3, 100}[round%3])
		errs := make([]error, 2+round%2)
		var sending sync.WaitGroup
		for i := range errs {
			sending.Go(func() { errs[i] = w.send(senders[i]) })
		}
		sending.Wait()
		for _, err := range errs {
			switch when := fmt.Sprintf("round %d with the answers %v", round, errs); {
			case err == nil:
				w.expectStored(c, when, w.rows)
			case sqlstate.CodeOf(err) == sqlstate.SerializationFailure:
				w.expectStored(c, when, 0)
			default:
				t.Fatal(when)
			}
		}
		harness.MustExec(t, c, "DELETE FROM raced")
	}
	harness.AwaitConsistent(t, c)
}
