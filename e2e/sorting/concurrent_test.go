package sorting

import (
	"fmt"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// The writers have no row in common, so only sorting could fail them.
func TestSortingFailsNoWriter(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.must("CALL skein.set_setting('auto_split', 'false')")
		db.createTables()
		var writers sync.WaitGroup
		for i := range 3 {
			s, g := db.connect(), newGenerator(*seed, db.batch/2, 1+i*10_000_000)
			s.both(g.insert(db.batch))
			writers.Go(func() {
				for range 12 {
					sql := g.write() + "; " + g.write()
					if _, err := s.run("BEGIN ISOLATION LEVEL REPEATABLE READ; " + in("sorted", sql) + "; " + in("plain", sql) + "; COMMIT"); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		done := make(chan struct{})
		go func() {
			writers.Wait()
			close(done)
		}()
		defer writers.Wait()
		for g, running := newGenerator(*seed, 0, 0), true; running; {
			select {
			case <-done:
				running = false
			default:
			}
			db.must(in("sorted", g.alterKey()))
			db.sort()
			db.expect(in("sorted", digests(""))+" EXCEPT "+in("plain", digests("")), "")
		}
		db.checkReplicas()
	})
}

func TestChangeOfKeyFailsNoIngest(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.must("CREATE TABLE t (id bigint PRIMARY KEY, tenant bigint GENERATED ALWAYS AS (id % 7) STORED) WITH (tablets = 2)")
		schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
		actions := []string{"SET (sort_key = 'id DESC')", "RESET (sort_key)", "SET (sort_key = 'tenant')"}
		batches := array.ReaderFromIter(schema, func(yield func(arrow.RecordBatch, error) bool) {
			b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
			for i, action := range actions {
				for n := range 5 * db.batch {
					b.Field(0).(*array.Int64Builder).Append(int64(n*len(actions) + i))
				}
				if !yield(b.NewRecordBatch(), nil) {
					return
				}
				if _, err := db.run("ALTER TABLE t " + action); err != nil {
					t.Error(err)
				}
			}
		})
		_, err := db.dial().Ingest(harness.Context(t), client.Table{Name: "t"}, client.Append, batches)
		harness.NoError(t, err)
		db.awaitSorted() // by the background merges alone
		db.expect("SELECT count(*), count(DISTINCT id) FROM t", fmt.Sprintf("%d|%[1]d", 5*db.batch*len(actions)))
	})
}
