package system

import (
	"fmt"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
)

// rows gathers the rows of a table.
type rows struct {
	b *array.RecordBuilder
	// places has the column of each value that add takes, or -1 if the value is not shown.
	places []int
	layout *layout // nil in a Flight session

	row     []any // the last one, which set may still change
	pending bool
	err     error
}

// either is a value that differs between a Flight session and a PostgreSQL session.
type either struct{ flight, postgres any }

func newRows(t *catalog.Table) *rows {
	r := &rows{b: array.NewRecordBuilder(memory.DefaultAllocator, t.ArrowSchema()), row: make([]any, len(t.Columns))}
	for i := range t.Columns {
		r.places = append(r.places, i)
	}
	return r
}

// add appends a row: a value per column, nil for NULL, which those are that are
// left out at the end. Numbers and ids of any integer type go into number columns.
func (r *rows) add(values ...any) {
	r.flush()
	if len(values) > len(r.places) {
		r.err = fmt.Errorf("a row has %d values for %d columns", len(values), len(r.places))
		return
	}
	if r.pending = true; r.layout != nil {
		copy(r.row, r.layout.constants)
	} else {
		clear(r.row)
	}
	for i, v := range values {
		if at := r.places[i]; at >= 0 {
			r.row[at] = v
		}
	}
}

// set gives a column of the last row the value that a PostgreSQL session sees.
func (r *rows) set(column string, value any) {
	if r.layout == nil {
		return
	}
	if at, ok := r.layout.columns[column]; ok {
		r.row[at] = value
	} else {
		r.err = fmt.Errorf("there is no column %s", column)
	}
}

func (r *rows) flush() {
	if !r.pending {
		return
	}
	r.pending = false
	for i, v := range r.row {
		if both, ok := v.(either); ok && r.layout == nil {
			v = both.flight
		} else if ok {
			v = both.postgres
		}
		if b := r.b.Field(i); v == nil || !appendValue(b, v) {
			if b.AppendNull(); v != nil && r.layout != nil {
				r.err = fmt.Errorf("column %s cannot hold a value of type %T", r.b.Schema().Field(i).Name, v)
			}
		}
	}
}

// batch returns the rows in physical types, and releases the builder.
func (r *rows) batch() (*columnar.Batch, error) {
	defer r.b.Release()
	if r.flush(); r.err != nil {
		return nil, r.err
	}
	rec := r.b.NewRecordBatch()
	defer rec.Release()
	fields := rec.Schema().Fields()
	for i := range fields {
		fields[i].Type = catalog.PhysicalType(fields[i].Type)
	}
	return columnar.FromRecord(rec, arrow.NewSchema(fields, nil))
}

// appendValue reports false, and appends nothing, if the value is of another type than the column.
func appendValue(builder array.Builder, v any) bool {
	n, whole := integer(v)
	switch b := builder.(type) {
	case *array.StringBuilder:
		return appendIf(b.Append, v)
	case *array.BooleanBuilder:
		return appendIf(b.Append, v)
	case *array.TimestampBuilder:
		return appendIf(func(t time.Time) { b.Append(arrow.Timestamp(t.UnixMicro())) }, v)
	case *array.MonthDayNanoIntervalBuilder:
		return appendIf(b.Append, v)
	case *array.ListBuilder:
		return appendList[string](b, v) || appendList[int64](b, v) || appendList[float64](b, v)
	case *array.Float64Builder:
		return appendIf(b.Append, v)
	case *array.Float32Builder:
		if !whole {
			return appendIf(func(x float64) { b.Append(float32(x)) }, v)
		}
		b.Append(float32(n))
		return true
	case *array.Int64Builder:
		if whole {
			b.Append(n)
		}
		return whole
	case *array.Int32Builder:
		if whole {
			b.Append(int32(min(n, math.MaxInt32)))
		}
		return whole
	case *array.Int16Builder:
		if whole {
			b.Append(int16(min(n, math.MaxInt16)))
		}
		return whole
	}
	return false
}

func appendIf[T any](add func(T), v any) bool {
	x, ok := v.(T)
	if ok {
		add(x)
	}
	return ok
}

func appendList[T any](b *array.ListBuilder, v any) bool {
	return appendIf(func(list []T) {
		b.Append(true)
		for _, element := range list {
			if !appendValue(b.ValueBuilder(), element) {
				b.ValueBuilder().AppendNull()
			}
		}
	}, v)
}

func integer(v any) (int64, bool) {
	switch v := v.(type) {
	case int:
		return int64(v), true
	case int64:
		return v, true
	case uint32:
		return int64(v), true
	case uint64:
		return int64(v), true
	case catalog.TableID:
		return int64(v), true
	case catalog.TabletID:
		return int64(v), true
	case catalog.NodeID:
		return int64(v), true
	}
	return 0, false
}
