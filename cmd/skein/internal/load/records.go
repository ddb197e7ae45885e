package load

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/planner"
)

// Records is the rows of a dataset as the array.RecordReader that an ingest sends. A
// record's memory is reused by the next call of Next, even if the record is retained.
type Records struct {
	ctx     context.Context
	files   []source.File
	dataset *reader.Dataset
	options reader.ReadOptions
	atEnd   func() error // runs after the last row; may be nil
	schema  *arrow.Schema

	next       int            // of files
	rows       source.Batches // of the current file
	batch      *columnar.Batch
	record     arrow.RecordBatch
	err        error
	references atomic.Int64
}

// NewRecords returns the rows of files, one file after another. Release it after use.
func NewRecords(ctx context.Context, files []source.File, d *reader.Dataset, o reader.ReadOptions) *Records {
	r := &Records{ctx: ctx, files: files, dataset: d, options: o, schema: SentSchema(d.Schema)}
	r.references.Store(1)
	return r
}

// Text returns the rows of one CSV text for a table, or with inferred types if table is nil.
func Text(ctx context.Context, name string, text []byte, table *arrow.Schema) (*Records, error) {
	files := []source.File{source.Memory(name, text)}
	d, err := reader.Inspect(ctx, files, reader.Options{Format: reader.CSV, Table: table})
	if err != nil {
		return nil, err
	}
	return NewRecords(ctx, files, d, reader.ReadOptions{}), nil
}

// Schema returns the schema of the records. JSON, addresses and numerics are text.
func (r *Records) Schema() *arrow.Schema { return r.schema }

// RecordBatch returns the current record.
func (r *Records) RecordBatch() arrow.RecordBatch { return r.record }

// Record is RecordBatch.
func (r *Records) Record() arrow.RecordBatch { return r.record }

// Err returns the error that has ended the records.
func (r *Records) Err() error { return r.err }

// Retain adds a reference.
func (r *Records) Retain() { r.references.Add(1) }

// Release closes the current file with the last reference.
func (r *Records) Release() {
	if r.references.Add(-1) == 0 && r.rows != nil {
		_ = r.rows.Close() // its rows are not wanted any more
	}
}

// Next advances to the next record.
func (r *Records) Next() bool {
	r.record = nil
	if r.nextBatch() {
		r.record, r.err = columnar.ToArrow(r.batch, r.schema)
	}
	return r.record != nil
}

func (r *Records) nextBatch() bool {
	for r.err == nil && (r.rows != nil || r.next < len(r.files)) {
		if r.rows == nil {
			r.rows, r.err = reader.Open(r.ctx, r.files[r.next], r.dataset.Schema, r.dataset.Layouts[r.next], r.options)
			r.next++
			continue
		}
		r.batch, r.err = r.rows.Next()
		if r.batch != nil {
			r.batch, r.err = AsSent(r.batch)
			return r.err == nil
		}
		r.rows, r.err = nil, errors.Join(r.err, r.rows.Close())
	}
	if r.err == nil && r.atEnd != nil {
		r.err = r.atEnd()
	}
	return false
}

// SentSchema returns the schema in which an ingest sends the result of AsSent.
func SentSchema(columns *arrow.Schema) *arrow.Schema {
	fields := columns.Fields()
	for i := range fields {
		if dt := fields[i].Type; coltype.IsNested(dt) && coltype.HasJSON(dt) { // The server could take those texts for strings.
			fields[i].Metadata = arrow.NewMetadata([]string{arrowtype.TypeNameKey}, []string{catalog.TypeName(dt)})
		}
		fields[i].Type = catalog.PhysicalType(coltype.PackedAsText(numericconv.TextType(fields[i].Type)))
	}
	return coltype.StorageSchema(arrow.NewSchema(fields, nil))
}

// AsSent returns a batch with text for the values that Arrow has no type for: packed types, and numerics with their own scales.
func AsSent(b *columnar.Batch) (_ *columnar.Batch, err error) {
	out := &columnar.Batch{Len: b.Len, Sel: b.Sel, Cols: make([]*columnar.Vector, len(b.Cols))}
	for i, v := range b.Cols {
		if v, err = packedAsText(v); err != nil {
			return nil, err
		}
		out.Cols[i], err = numericconv.Text(v)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func packedAsText(v *columnar.Vector) (*columnar.Vector, error) {
	if !coltype.HasPacked(v.Type) {
		return v, nil
	}
	schema := arrow.NewSchema([]arrow.Field{{Type: v.Type, Nullable: true}}, nil)
	cast, err := exec.Compile(&planner.Cast{Arg: planner.ColumnOf(schema, 0), DataType: coltype.PackedAsText(v.Type)}, schema)
	if err != nil {
		return nil, err
	}
	return cast.Eval(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len})
}

// copyRows returns some rows of the current record in memory of their own.
func (r *Records) copyRows(from, to int) (arrow.RecordBatch, error) {
	part := columnar.Batch{Cols: r.batch.Cols, Len: r.batch.Len, Sel: make([]int32, to-from)}
	for i := range part.Sel {
		part.Sel[i] = int32(from + i)
	}
	return columnar.ToArrow(&part, r.schema)
}
