package e2e

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
)

// check_clock.slt has the statements without parameters.
func TestChecksSeeTheTimeOfParameterSetsAndIngests(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	c, raw := harness.Dial(t, server.Flight), sqlClient(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE stamped (id BIGINT, at TIMESTAMPTZ DEFAULT now() CHECK (at = now()))")
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	b.Field(0).(*array.Int64Builder).AppendValues([]int64{1, 2, 3}, nil)
	ids := b.NewRecordBatch()
	for _, statement := range []string{"INSERT INTO stamped (id) VALUES ($1)", "UPDATE stamped SET at = now() WHERE id <= $1"} {
		prepared, err := raw.Prepare(ctx, statement)
		harness.NoError(t, err)
		prepared.SetParameters(ids)
		_, err = prepared.ExecuteUpdate(ctx)
		harness.NoError(t, err)
		harness.NoError(t, prepared.Close(ctx))
	}
	rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{ids})
	harness.NoError(t, err)
	_, err = raw.ExecuteIngest(ctx, rows, &flightsql.ExecuteIngestOpts{Table: "stamped", TableDefinitionOptions: &flightsql.TableDefinitionOptions{
		IfNotExist: flightsql.TableDefinitionOptionsTableNotExistOptionFail, IfExists: flightsql.TableDefinitionOptionsTableExistsOptionAppend,
	}})
	harness.NoError(t, err)
	harness.ExpectRows(t, c, "SELECT count(*) FROM stamped", "6")
}
