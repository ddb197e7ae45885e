package reader

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/files/avroread"
	"skein/internal/files/parquetread"
	"skein/internal/files/source"
	"skein/internal/files/writer"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// typedFile is a file that declares its types: Parquet, Arrow or Avro.
type typedFile interface {
	Schema() *arrow.Schema // in public types
	RowGroups() []source.Part
	Read(ctx context.Context, parts, columns []int, parallelism int) (source.Batches, error)
}

// typed reports whether the files of a format declare their types.
func (f Format) typed() bool { return f == Parquet || f == Arrow || f == Avro }

// Table is a source.File that yields typed rows in place of bytes, such as a snapshot of a
// Delta table. Its layout is that of a Parquet file.
type Table interface {
	source.File
	typedFile
}

func openTypedFile(ctx context.Context, f source.File, l *Layout) (typedFile, error) {
	if table, ok := f.(Table); ok {
		return table, nil
	}
	if l.Format == Parquet {
		return openParquet(ctx, f, l)
	}
	if l.Format == Avro {
		content := func(ctx context.Context) (io.ReadCloser, error) { return openStream(ctx, f, l) }
		return avroread.Open(ctx, content, l.stored(f), l.limit(), l.Numerics)
	}
	return openArrow(ctx, f, l)
}

// pandasIndex is the name under which pandas stores an index without a name.
const pandasIndex = "__index_level_0__"

func inspectTyped(ctx context.Context, info *fileInfo) error {
	file, err := openTypedFile(ctx, info.file, info.layout)
	if err != nil {
		return err
	}
	info.parts = file.RowGroups()
	if parquet, ok := file.(*parquetread.File); ok {
		info.noteLogicalTypes(parquet)
	}
	unsigned, mayBeUnsigned := file.(interface{ IsUint64(column int) bool })
	for i, f := range file.Schema().Fields() {
		valueless := !slices.ContainsFunc(info.parts, func(p source.Part) bool { return !p.Bounds[i].AllNull })
		info.columns = append(info.columns, &fileColumn{name: f.Name, from: Source{Field: i}, stored: DeclaredType(f), required: !f.Nullable, valueless: valueless,
			optional: f.Name == pandasIndex && arrow.IsInteger(f.Type.ID()), isUint64: mayBeUnsigned && unsigned.IsUint64(i)})
		if typed, ok := file.(interface{ Maps(int) arrowtype.Shape }); ok && info.layout.Conventions.Nested.Lists {
			info.columns[len(info.columns)-1].maps = typed.Maps(i)
		}
	}
	if isMember(info.file) {
		info.parts = asOnePart(info.parts)
	}
	return nil
}

// typedBatches converts the rows of a typedFile to the types of the dataset.
type typedBatches struct {
	assembly
	rows   source.Batches
	stored *arrow.Schema  // of rows
	inputs []int          // by output: the column of rows
	shapes []*reshaper    // by output: nil if the type stays
	casts  []*assign.Cast // by output: nil if the type stays
	parts  []source.Part  // of the file
	// The next row is row offset of the first of Parts.
	offset int64
}

func openTyped(ctx context.Context, r *request) (source.Batches, error) {
	file, parts, err := r.Footer.open(ctx, r.file, r.layout)
	if err != nil {
		return nil, err
	}
	t := &typedBatches{assembly: assembly{request: r}, parts: parts, inputs: make([]int, len(r.outputs)), casts: make([]*assign.Cast, len(r.outputs))}
	t.shapes = make([]*reshaper, len(r.outputs))
	columns, fields := []int{}, []arrow.Field(nil)
	for i, out := range r.outputs {
		at := out.from.Field
		if at < 0 {
			continue
		}
		if at >= file.Schema().NumFields() {
			return nil, sqlstate.New(sqlstate.IOError, "the file no longer has column %q", out.Name)
		}
		field := file.Schema().Field(at)
		t.inputs[i] = slices.Index(columns, at)
		if t.inputs[i] < 0 {
			t.inputs[i], columns, fields = len(columns), append(columns, at), append(fields, field)
		}
		if !arrow.TypeEqual(field.Type, out.Type) {
			t.shapes[i] = newReshaper(out.Name, field.Type, out.Type, r.layout.Conventions.Zone)
			t.casts[i], err = assign.NewCast(out.Name, t.shapes[i].result, out.Type, r.layout.Conventions.Zone)
			if err != nil {
				return nil, err
			}
		}
	}
	if r.Parts == nil {
		r.Parts = upTo(len(t.parts))
	}
	t.stored = arrow.NewSchema(fields, nil)
	t.rows, err = file.Read(ctx, r.Parts, columns, r.Parallelism)
	return t, err
}

// Next implements source.Batches.
func (t *typedBatches) Next() (*columnar.Batch, error) {
	for {
		in, err := t.rows.Next()
		if err != nil {
			return nil, inFile(t.file, err)
		}
		if in == nil {
			return nil, nil
		}
		t.begin(in.Len)
		for i := range t.outputs {
			out := &t.outputs[i]
			var v *columnar.Vector
			if out.constant == nil {
				v = in.Cols[t.inputs[i]]
			}
			if cast := t.casts[i]; cast != nil {
				if v, err = t.shapes[i].column(v); err != nil {
					return nil, inFile(t.file, err)
				}
				v = assign.Salvage(out.from.places(out.Type).Before(out.from.withMonthFirst(cast.Apply, out.Type)), v, t.fail(out.Name))
			}
			t.add(out, v)
		}
		t.finish()
		for _, f := range t.failures {
			text, err := t.asJSON(in, f.row)
			if err == nil {
				err = t.report(t.rowNumber(t.offset+int64(f.row)), f.column, f.err, text)
			}
			if err != nil {
				return nil, err
			}
		}
		t.offset += int64(in.Len)
		if t.batch.Len > 0 {
			return &t.batch, nil
		}
	}
}

// rowNumber returns the number in the file, from 1, of a row of the parts that are read.
func (t *typedBatches) rowNumber(offset int64) int64 {
	for i, part := range t.Parts {
		if offset < t.parts[part].Rows || i == len(t.Parts)-1 {
			for _, earlier := range t.parts[:part] {
				offset += earlier.Rows
			}
			break
		}
		offset -= t.parts[part].Rows
	}
	return offset + 1
}

func (t *typedBatches) asJSON(b *columnar.Batch, row int) ([]byte, error) {
	var text bytes.Buffer
	w, err := writer.New(&text, t.stored, writer.Options{Format: writer.JSON})
	if err == nil {
		err = errors.Join(w.Write(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: []int32{int32(row)}}), w.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("printing a bad row of %s: %w", t.file.Name(), err)
	}
	return bytes.TrimSpace(text.Bytes()), nil
}

// Close implements source.Batches.
func (t *typedBatches) Close() error { return t.rows.Close() }
