package mirror

import (
	"strconv"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// cell is a value in PostgreSQL's text form.
type cell struct {
	text string
	kind cellKind
}

type cellKind uint8

const (
	null cellKind = iota
	present
	// unchanged stands for a TOAST value that an UPDATE did not change, and that the stream omits.
	unchanged
	// generated stands for a generated value that the stream omits. The text is the OID of the row's part.
	generated
)

func (c cell) integer() int64 {
	n, _ := strconv.ParseInt(c.text, 10, 64) // NULL counts as 0
	return n
}

type row []cell

func (r row) pick(columns []int) row {
	picked := make(row, len(columns))
	for i, c := range columns {
		picked[i] = r[c]
	}
	return picked
}

// borrowedCell returns a cell that is valid while text is unchanged.
func borrowedCell(text []byte) cell {
	if text == nil {
		return cell{}
	}
	return cell{unsafe.String(unsafe.SliceData(text), len(text)), present}
}

func appendCell(b array.Builder, c cell) {
	if c.kind == present {
		b.(*array.StringBuilder).Append(c.text)
	} else {
		b.AppendNull()
	}
}

func newBuilder(columns int, dt arrow.DataType, name func(int) string) *array.RecordBuilder {
	fields := make([]arrow.Field, columns)
	for i := range fields {
		fields[i] = arrow.Field{Name: name(i), Type: dt, Nullable: true}
	}
	return array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
}

func unnamed(int) string { return "" }

func parameters(texts ...string) arrow.RecordBatch {
	b := newBuilder(len(texts), arrow.BinaryTypes.String, unnamed)
	for i, text := range texts {
		appendCell(b.Field(i), cell{text, present})
	}
	return b.NewRecordBatch()
}

// parameterLists returns one set of parameters, with a list for each column.
func parameterLists(rows []row) arrow.RecordBatch {
	b := newBuilder(len(rows[0]), arrow.ListOf(arrow.BinaryTypes.String), unnamed)
	for i, field := range b.Fields() {
		list := field.(*array.ListBuilder)
		list.Append(true)
		for _, r := range rows {
			appendCell(list.ValueBuilder(), r[i])
		}
	}
	return b.NewRecordBatch()
}

const (
	// recordBytes is the size at which a record of an ingest is full.
	recordBytes = 1 << 20
	// offsetBytes is the size of an Arrow string without its text.
	offsetBytes = 4
)

// rowReader checks a table's rows, and packs them into records of text columns for an ingest.
// Its memory belongs to the garbage collector.
type rowReader struct {
	table *table
	// next returns nil after the last row. A row is valid until the next call.
	next func() (row, error)
	// packed is called for each record. It may be nil.
	packed func(rows, bytes int64)

	builder *array.RecordBuilder
	record  arrow.RecordBatch
	done    bool // next has returned nil
	err     error
}

func newRowReader(t *table, next func() (row, error)) *rowReader {
	name := func(i int) string { return t.Columns[i].Name }
	return &rowReader{table: t, next: next, builder: newBuilder(len(t.Columns), arrow.BinaryTypes.String, name)}
}

func readerOf(t *table, rows []row) *rowReader {
	return newRowReader(t, func() (next row, _ error) {
		if len(rows) > 0 {
			next, rows = rows[0], rows[1:]
		}
		return next, nil
	})
}

// Next implements array.RecordReader, as do the methods after it.
func (r *rowReader) Next() bool {
	if r.record != nil && !r.done { // This record is likely to be as large as the last.
		for i, last := range r.record.Columns() {
			b := r.builder.Field(i).(*array.StringBuilder)
			b.Reserve(last.Len())
			b.ReserveData(len(last.(*array.String).ValueBytes()))
		}
	}
	var rows, bytes int64
	for !r.done && bytes < recordBytes {
		var values row
		values, r.err = r.next()
		if values == nil {
			r.done = true
			break
		}
		for i, c := range values {
			r.err = r.table.Columns[i].check(r.table, c.text)
			if r.err != nil {
				return false
			}
			appendCell(r.builder.Field(i), c)
			bytes += int64(len(c.text)) + offsetBytes
		}
		rows++
	}
	// An ingest without rows needs one empty record.
	if r.err != nil || rows == 0 && r.record != nil {
		return false
	}
	r.record = r.builder.NewRecordBatch()
	if r.packed != nil {
		r.packed(rows, bytes)
	}
	return true
}

func (r *rowReader) Schema() *arrow.Schema          { return r.builder.Schema() }
func (r *rowReader) RecordBatch() arrow.RecordBatch { return r.record }
func (r *rowReader) Record() arrow.RecordBatch      { return r.record }
func (r *rowReader) Err() error                     { return r.err }
func (r *rowReader) Retain()                        {}
func (r *rowReader) Release()                       {}
