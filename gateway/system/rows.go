package system

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/valueset"
)

// rows collects the rows of one table. A fill function begins each row with row, and passes its values to set.
type rows struct {
	b          *array.RecordBuilder
	layout     *layout
	postgreSQL bool
	projection []int // the columns of b
	// wanted has the values that some columns are restricted to. A fill function may skip other rows.
	wanted map[string]*valueset.Set
	xmin   *stamper // may be nil

	current []any // the values of the last row; empty before the first
	count   int
	err     error
	refusal error // set by a fill function whose rows the statement must not read
}

func newRows(l *layout, postgreSQL bool, projection []int) *rows {
	fields := make([]arrow.Field, len(projection))
	for i, at := range projection {
		fields[i] = arrow.Field{Name: l.descriptor.Columns[at].Name, Type: l.descriptor.Columns[at].Type, Nullable: true}
	}
	return &rows{b: array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil)), layout: l, postgreSQL: postgreSQL, projection: projection}
}

// needs reports whether a column is read. A fill function need not set the others.
func (r *rows) needs(column string) bool {
	return slices.Contains(r.projection, r.layout.columns[column])
}

// setText sets a column whose value is costly, if the scan needs it.
func (r *rows) setText(column string, text func() string) *rows {
	if !r.needs(column) {
		return r.set(column, "")
	}
	return r.set(column, text())
}

// wants reports whether the row of an object with an oid and a name may be needed.
func (r *rows) wants(oid int64, nameColumn, name string) bool {
	return r.wanted["oid"].HasNumber(oid) && r.wanted[nameColumn].HasText(name)
}

// row begins a row, whose columns have the layout's defaults.
func (r *rows) row() *rows {
	r.flush()
	r.current = append(r.current[:0], r.layout.defaults...)
	return r
}

// set gives a column of the current row a value, or NULL for nil. It ignores a column that only the other protocol
// has. The name must be a literal, because a test compares the names in the source with the layouts.
func (r *rows) set(column string, value any) *rows {
	if at, ok := r.layout.columns[column]; !ok {
		r.err = fmt.Errorf("there is no column %s", column)
	} else if at != otherProtocol {
		r.current[at] = value
	}
	return r
}

// flush appends the current row to the builder. A value of the wrong type is an error in a PostgreSQL session,
// and NULL in a Flight session.
func (r *rows) flush() {
	if len(r.current) == 0 {
		return
	}
	r.count++
	if r.xmin != nil {
		r.xmin.stamp(r)
	}
	for i, at := range r.projection {
		v := r.current[at]
		switch special := v.(type) {
		case required:
			r.err = fmt.Errorf("a row has no value for column %s", r.b.Schema().Field(i).Name)
			v = nil
		case either:
			if v = special.flight; r.postgreSQL {
				v = special.postgres
			}
		}
		if b := r.b.Field(i); v == nil || !appendValue(b, v) {
			if b.AppendNull(); v != nil && r.postgreSQL {
				r.err = fmt.Errorf("column %s cannot hold a value of type %T", r.b.Schema().Field(i).Name, v)
			}
		}
	}
}

// either is a value that differs between a Flight session and a PostgreSQL session.
type either struct{ flight, postgres any }

// vector is the value of an int2vector or oidvector column, which is text in a Flight session.
func vector(numbers []int64) either {
	return either{flight: strings.Trim(fmt.Sprint(numbers), "[]"), postgres: numbers}
}

// integerArray is the value of an array column that is text in a Flight session.
func integerArray(numbers []int64) either {
	return either{flight: "{" + strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", ",") + "}", postgres: numbers}
}

// quoteElement quotes an element for the text of an array.
func quoteElement(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

// unlessZero returns v, or nil if v is the zero value.
func unlessZero[T comparable](v T) any {
	var zero T
	if v == zero {
		return nil
	}
	return v
}

// batch returns the rows in physical types, and releases the builder.
func (r *rows) batch() (*columnar.Batch, error) {
	defer r.b.Release()
	if r.flush(); r.err != nil {
		return nil, r.err
	}
	if len(r.projection) == 0 {
		return &columnar.Batch{Len: r.count}, nil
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
