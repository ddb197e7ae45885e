package worker

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/sql"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// defaultsOf returns a function that gives a column's value in rows that predate the column. If a default cannot be
// evaluated, only the decoding of those rows fails. Defaults are checked when their columns are added.
func defaultsOf(ctx context.Context, table *catalog.Table) func(column int) *columnar.Vector {
	return func(column int) *columnar.Vector {
		v, err := defaultOf(ctx, &table.Columns[column])
		if err != nil {
			return nil
		}
		return v
	}
}

// ColumnDefault implements storage.Options.DefaultOf. It returns a column's value in rows that predate the column.
func ColumnDefault(table *catalog.Table, column int) (*columnar.Vector, error) {
	return defaultOf(context.Background(), &table.Columns[column])
}

// ComputedKeys is storage.Options.ComputedKeys: the keys of a table's partial and expression indexes.
func ComputedKeys(table *catalog.Table) ([]storage.ComputedKey, error) {
	return pushdown.ComputedKeys(table, ColumnDefault)
}

// defaultOf evaluates a column's MissingValue to a constant vector, nil for none.
func defaultOf(ctx context.Context, c *catalog.Column) (*columnar.Vector, error) {
	if c.MissingValue() == "" {
		return nil, nil
	}
	e, err := sql.Default(ctx, &catalog.Column{Name: c.Name, Type: c.Type, Default: c.MissingValue()})
	if err != nil {
		return nil, err
	}
	eval, err := exec.Compile(e, arrow.NewSchema(nil, nil))
	if err != nil {
		return nil, err
	}
	v, err := eval.Eval(&columnar.Batch{Len: 1})
	if err != nil {
		return nil, err
	}
	return v.Clone(), nil
}
