package adbc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/adbc/internal/driver"

	"skein/e2e/internal/harness"
)

func connectADBC(t *testing.T, address string) adbc.Connection {
	t.Helper()
	return openADBC(t, address, nil)
}

// openADBC connects with options of the database.
func openADBC(t *testing.T, address string, options map[string]string) adbc.Connection {
	t.Helper()
	all := map[string]string{adbc.OptionKeyURI: "grpc://" + address}
	maps.Copy(all, options)
	db, err := driver.Driver{}.NewDatabase(all)
	harness.NoError(t, err)
	conn, err := db.Open(harness.Context(t))
	harness.NoError(t, err)
	t.Cleanup(func() {
		if err := errors.Join(conn.Close(), db.Close()); err != nil {
			t.Error(err)
		}
	})
	return conn
}

func statement(t *testing.T, conn adbc.Connection, sql string) adbc.Statement {
	t.Helper()
	s, err := conn.NewStatement()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if sql != "" {
		if err := s.SetSqlQuery(sql); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// readADBC returns all rows as text.
func readADBC(t *testing.T, s adbc.Statement) []string {
	t.Helper()
	r, _, err := s.ExecuteQuery(harness.Context(t))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Release()
	var rows []string
	for r.Next() {
		b := r.RecordBatch()
		for i := range int(b.NumRows()) {
			var cells []string
			for _, c := range b.Columns() {
				cells = append(cells, strings.Clone(c.ValueStr(i))) // The driver frees the batch.
			}
			rows = append(rows, strings.Join(cells, " "))
		}
	}
	if r.Err() != nil {
		t.Fatal(r.Err())
	}
	return rows
}

func execADBC(t *testing.T, conn adbc.Connection, sql string) error {
	t.Helper()
	_, err := statement(t, conn, sql).ExecuteUpdate(harness.Context(t))
	return err
}

func prepare(t *testing.T, conn adbc.Connection, sql string) adbc.Statement {
	t.Helper()
	s := statement(t, conn, sql)
	if err := s.Prepare(harness.Context(t)); err != nil {
		t.Fatalf("preparing %s: %v", sql, err)
	}
	return s
}

// execute binds parameters and returns the rows, or the error's text.
func execute(ctx context.Context, s adbc.Statement, values ...any) string {
	if len(values) > 0 {
		if err := s.Bind(ctx, parameterRow(values...)); err != nil {
			return "bind: " + err.Error()
		}
	}
	r, _, err := s.ExecuteQuery(ctx)
	if err != nil {
		return err.Error()
	}
	defer r.Release()
	var rows []string
	for r.Next() {
		b := r.RecordBatch()
		for i := range int(b.NumRows()) {
			cells := make([]string, b.NumCols())
			for c, column := range b.Columns() {
				cells[c] = strings.Clone(column.ValueStr(i)) // The driver frees the batch.
			}
			rows = append(rows, strings.Join(cells, ","))
		}
	}
	if r.Err() != nil {
		return r.Err().Error()
	}
	return strings.Join(rows, " ")
}

// parameterRow is one set of parameters: BIGINT for int, INTEGER for int32, TEXT for
// string, and the type null for nil.
func parameterRow(values ...any) arrow.RecordBatch {
	fields := make([]arrow.Field, len(values))
	for i, v := range values {
		fields[i] = arrow.Field{Name: strconv.Itoa(i + 1), Nullable: true, Type: map[string]arrow.DataType{
			"int": arrow.PrimitiveTypes.Int64, "int32": arrow.PrimitiveTypes.Int32, "string": arrow.BinaryTypes.String, "<nil>": arrow.Null,
		}[fmt.Sprintf("%T", v)]}
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	for i, v := range values {
		switch v := v.(type) {
		case int:
			b.Field(i).(*array.Int64Builder).Append(int64(v))
		case int32:
			b.Field(i).(*array.Int32Builder).Append(v)
		case string:
			b.Field(i).(*array.StringBuilder).Append(v)
		default:
			b.Field(i).AppendNull()
		}
	}
	return b.NewRecordBatch()
}
