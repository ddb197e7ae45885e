package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
)

// A statement with many parameter sets must do what it does with one set after the other, whether
// or not the sets run as batches.
func TestExecuteManyEqualsItsSets(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	c, raw, random := harness.Dial(t, server.Flight), sqlClient(t, server.Flight), rand.New(rand.NewPCG(1, 2))
	for _, table := range []string{"together", "apart"} {
		harness.MustExec(t, c, fmt.Sprintf(`CREATE TABLE %s (k INT, g INT, v BIGINT CHECK (v < 1000));
			INSERT INTO %[1]s SELECT i %% 40, i %% 3, i %% 5 FROM generate_series(1, 100) s (i)`, table))
	}
	run := func(statement string, sets [][2]int64) (int64, error) {
		prepared, err := raw.Prepare(ctx, statement)
		harness.NoError(t, err)
		defer prepared.Close(ctx)
		number := arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{number, number}, nil))
		for _, set := range sets {
			for i, value := range set {
				b.Field(i).(*array.Int64Builder).AppendValues([]int64{value}, []bool{value != 7})
			}
		}
		prepared.SetParameters(b.NewRecordBatch())
		return prepared.ExecuteUpdate(ctx)
	}
	same := func() {
		t.Helper()
		harness.ExpectRows(t, c, "(TABLE together EXCEPT ALL TABLE apart) UNION ALL (TABLE apart EXCEPT ALL TABLE together)")
	}
	for _, statement := range []string{
		"UPDATE %s SET v = (v * 2 + $2) %% 5 WHERE k = $1",
		"UPDATE %s SET v = v + 1 WHERE $1 + 1 = k AND v = $2 %% 5",
		"UPDATE %s SET v = $1 WHERE k / 2 = $1 AND g = $2 %% 3 AND v > 0",
		"UPDATE %s SET k = $2 WHERE k = $1",
		"UPDATE %s SET v = $1 WHERE k = $1 OR k = $2",
		"UPDATE %[1]s SET v = (SELECT max(v) FROM %[1]s WHERE k = $2) WHERE k = $1",
		"DELETE FROM %s WHERE k = $1 AND v < $2",
	} {
		sets, want := make([][2]int64, 30), int64(0)
		for i := range sets {
			sets[i] = [2]int64{random.Int64N(40), random.Int64N(40)}
			n, err := run(fmt.Sprintf(statement, "apart"), sets[i:i+1])
			harness.NoError(t, err)
			want += n
		}
		if got, err := run(fmt.Sprintf(statement, "together"), sets); err != nil || got != want || want == 0 {
			t.Fatalf("%s: %d rows, %v, want %d", statement, got, err, want)
		}
		same()
	}
	for _, table := range []string{"together", "apart"} {
		harness.MustExec(t, c, "INSERT INTO "+table+" VALUES (51), (52), (53)")
	}
	if _, err := run("UPDATE together SET v = $2 WHERE k = $1", [][2]int64{{51, 1}, {52, 1000}, {53, 1}}); err == nil || !strings.Contains(err.Error(), "parameter set 2 of 3") {
		t.Errorf("a failed batch: %v", err)
	}
	same()
}
