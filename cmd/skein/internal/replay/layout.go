package replay

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/columnar"
	"skein/exec"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// layout presents the rows of any file of a table under the columns of the restored moment.
type layout struct {
	schema *arrow.Schema
	ids    []int
	// missing has each column's value in older files. It is evaluated on demand, because only the default of a column
	// that was added without a rewrite is certain to be a constant.
	missing []func() (column, error)
}

// column has a value for each row of a batch. If constant is set, it has one value for all of them.
type column struct {
	arrow.Array
	constant *planner.Literal
	// constantBytes estimates the constant's size, from the length of its SQL.
	constantBytes int
}

// batch is some rows of a file. It is valid until the next one is read.
type batch struct {
	rows    int
	columns []column
	// kinds and times are _change and _commit_time. They are nil in a copy.
	kinds *array.String
	times *array.Timestamp
}

// ColumnIDs returns the ids of a table's columns, in their order.
func ColumnIDs(t *catalog.Table) []int {
	ids := make([]int, len(t.Columns))
	for i := range ids {
		ids[i] = t.ColumnID(i)
	}
	return ids
}

func newLayout(t *catalog.Table) *layout {
	l := &layout{schema: backupstore.Schema(t), ids: ColumnIDs(t)}
	for _, c := range t.Columns {
		l.missing = append(l.missing, sync.OnceValues(func() (column, error) { return missingValue(&c) }))
	}
	return l
}

// missingValue evaluates what a worker reads in the rows that are older than a column.
func missingValue(c *catalog.Column) (value column, err error) {
	value.constant, value.constantBytes = &planner.Literal{DataType: backupstore.ValueType(c.Type)}, 16+4*len(c.MissingValue())
	if c.MissingValue() != "" {
		e, err := sql.Default(context.Background(), &catalog.Column{Name: c.Name, Type: c.Type, Default: c.MissingValue()})
		if err != nil {
			return value, err
		}
		if coltype.HasLabels(c.Type) || coltype.HasNumeric(c.Type) {
			e = &planner.Cast{Arg: e, DataType: value.constant.DataType}
		}
		value.constant, err = exec.EvalConst(e)
		if err != nil {
			return value, err
		}
	}
	value.Array, err = value.take([]int32{0}, value.constant.DataType)
	return value, err
}

// take returns some rows, in ascending order, as an array that the caller releases.
func (c column) take(rows []int32, dt arrow.DataType) (_ arrow.Array, err error) {
	var v *columnar.Vector
	switch {
	case c.constant != nil:
		v, err = exec.ConstVector(c.constant, len(rows))
		rows = nil
	case len(rows) == c.Len():
		c.Retain()
		return c.Array, nil
	default:
		v, err = columnar.FromArrow(c.Array, catalog.PhysicalType(dt))
	}
	if err != nil {
		return nil, err
	}
	return columnar.ToArray(v, rows, dt)
}

// arrange picks the layout's columns from a batch of a file.
func (l *layout) arrange(p *piece, record arrow.RecordBatch) (b batch, err error) {
	b = batch{rows: int(record.NumRows()), columns: make([]column, len(l.ids))}
	stored := record.Columns()
	if p.Changes && len(stored) >= 2 {
		b.kinds, _ = stored[0].(*array.String)
		b.times, _ = stored[1].(*array.Timestamp)
		stored = stored[2:]
	}
	if len(stored) != len(p.Columns) || p.Changes && (b.kinds == nil || b.times == nil) {
		return b, inconsistent("%s does not have the columns that the archive lists", p.File.Path)
	}
	for i, id := range l.ids {
		switch at, field := slices.Index(p.Columns, id), l.schema.Field(i); {
		case at < 0:
			b.columns[i], err = l.missing[i]()
			if err != nil {
				return b, fmt.Errorf("computing the value of column %q in older rows: %w", field.Name, err)
			}
		case catalog.TypeName(stored[at].DataType()) != catalog.TypeName(field.Type):
			return b, inconsistent("column %q has the type %s in %s", field.Name, catalog.TypeName(stored[at].DataType()), p.File.Path)
		default:
			b.columns[i].Array = stored[at]
		}
	}
	return b, nil
}

// constantBytes is about how much the constants add to each row.
func (b batch) constantBytes() (n int) {
	for _, c := range b.columns {
		n += c.constantBytes
	}
	return n
}

// record returns some rows of a batch. The caller releases it.
func (l *layout) record(b batch, rows []int32) (_ arrow.RecordBatch, err error) {
	arrays := make([]arrow.Array, len(b.columns))
	for i, c := range b.columns {
		arrays[i], err = c.take(rows, l.schema.Field(i).Type)
		if err != nil {
			return nil, err
		}
		defer arrays[i].Release()
	}
	return array.NewRecordBatch(l.schema, arrays, int64(len(rows))), nil
}

// inconsistent reports intact files that contradict each other.
func inconsistent(format string, args ...any) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the archive is inconsistent: "+format, args...).
		WithHint("Restore an earlier moment, or one after the next base backup.")
}
