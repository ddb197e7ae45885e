package e2e

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// A plain numeric of PostgreSQL's rules keeps a tiny value from any writer. One of Skein's rules rounds it.
func TestIngestIntoPlainNumeric(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE rounds (n numeric); SET numeric_rules = 'postgresql'; CREATE TABLE keeps AS SELECT 0.5 AS n; RESET numeric_rules")
	for dt, data := range map[arrow.DataType]string{arrow.PrimitiveTypes.Float64: `[{"n": 1e-25}]`, arrow.BinaryTypes.String: `[{"n": "1e-25"}]`} {
		schema := arrow.NewSchema([]arrow.Field{{Name: "n", Type: dt}}, nil)
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(data))
		harness.NoError(t, err)
		for _, table := range []string{"rounds", "keeps"} {
			rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{batch})
			harness.NoError(t, err)
			_, err = c.IngestWithOptions(harness.Context(t), client.Table{Name: table}, client.Append, nil, rows)
			harness.NoError(t, err)
		}
	}
	harness.MustExec(t, c, "INSERT INTO keeps VALUES (1e-25)")
	harness.ExpectRows(t, c, "SELECT (SELECT count(*) FROM rounds WHERE n = 0), count(*) FROM keeps WHERE n = 1e-25", "2,3")
}
