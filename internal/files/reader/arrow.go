package reader

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/files/source"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

const arrowFileMagic = "ARROW1"

// Bounds of the batches that an Arrow record is cut into.
const (
	arrowBatchRows  = 16 << 10
	arrowBatchBytes = 8 << 20
)

// arrowFile is an Arrow IPC file or stream. It has one part.
type arrowFile struct {
	file   source.File
	layout *Layout
	schema *arrow.Schema
	stored *arrow.Schema // with the file's own types
}

func openArrow(ctx context.Context, f source.File, l *Layout) (*arrowFile, error) {
	a := &arrowFile{file: f, layout: l}
	records, err := a.open(ctx)
	if err != nil {
		return nil, err
	}
	fields := records.schema.Fields()
	for i, field := range fields {
		dt, err := arrowtype.WithNumerics(field.Type, l.Numerics)
		if err != nil {
			return nil, errors.Join(sqlstate.New(sqlstate.FeatureNotSupported, "column %q cannot be read: %w", field.Name, err), records.Close())
		}
		fields[i] = arrow.Field{Name: field.Name, Type: dt, Nullable: field.Nullable || field.Type.ID() == arrow.NULL, Metadata: field.Metadata}
	}
	a.schema, a.stored = arrow.NewSchema(fields, nil), records.schema
	return a, records.Close()
}

func (a *arrowFile) Schema() *arrow.Schema { return a.schema }

// Maps returns the shape that has the maps of a column.
func (a *arrowFile) Maps(column int) arrowtype.Shape {
	return arrowtype.MapsOf(a.stored.Field(column).Type)
}

// IsUint64 reports whether a column, or the elements of its lists, has that Arrow type.
func (a *arrowFile) IsUint64(column int) bool {
	for dt := a.stored.Field(column).Type; ; {
		switch t := dt.(type) {
		case *arrow.DictionaryType:
			dt = t.ValueType
		case arrow.ListLikeType:
			dt = t.Elem()
		default:
			return dt.ID() == arrow.UINT64
		}
	}
}

func (a *arrowFile) RowGroups() []source.Part {
	width := int64(8 * (1 + a.schema.NumFields()))
	return []source.Part{{Rows: 1 + a.file.Size()/width, Bytes: a.file.Size(), Bounds: make([]source.Bounds, a.schema.NumFields())}}
}

func (a *arrowFile) Read(ctx context.Context, parts, columns []int, _ int) (source.Batches, error) {
	records, err := a.open(ctx)
	if err != nil {
		return nil, err
	}
	return &arrowBatches{arrowRecords: records, ctx: ctx, types: a.schema, columns: columns, ended: len(parts) == 0}, nil
}

// arrowRecords yields the records of a file. Each is valid until the next.
type arrowRecords struct {
	io.Closer
	schema *arrow.Schema
	read   func() (arrow.RecordBatch, error) // io.EOF at the end
}

func (a *arrowFile) open(ctx context.Context) (_ *arrowRecords, err error) {
	content, err := openStream(ctx, a.file, a.layout)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, content.Close())
		}
	}()
	defer damagedArrow(&err)
	in := bufio.NewReaderSize(content, 64<<10)
	messages := streamMessages(in, a.file.Size())
	head, _ := in.Peek(len(arrowFileMagic))
	isFile := string(head) == arrowFileMagic
	if isFile {
		if messages, err = fileMessages(ctx, a.file); err != nil {
			return nil, err
		}
	}
	r, err := ipc.NewReaderFromMessageReader(messages)
	if err != nil {
		return nil, err
	}
	schema := r.Schema()
	read := func() (arrow.RecordBatch, error) {
		for {
			record, err := r.Read()
			if err != io.EOF || isFile {
				return record, err
			}
			// A script with several results writes one stream after another.
			if _, err := in.Peek(1); err != nil {
				return nil, err
			}
			if r, err = ipc.NewReaderFromMessageReader(streamMessages(in, a.file.Size())); err != nil {
				return nil, fmt.Errorf("after the end of the stream: %w", err)
			}
			if !r.Schema().Equal(schema) {
				return nil, sqlstate.New(sqlstate.DatatypeMismatch, "the file has several Arrow streams with different columns")
			}
		}
	}
	return &arrowRecords{content, schema, read}, nil
}

// DeclaredType returns the type of a field of a Flight SQL schema. Arrow has JSON as text,
// but the field's metadata names it.
func DeclaredType(f arrow.Field) arrow.DataType {
	name, _ := f.Metadata.GetValue(arrowtype.TypeNameKey)
	dt, err := catalog.ParseType(name)
	if err == nil && coltype.HasJSON(dt) && !coltype.HasNumeric(dt) && arrow.TypeEqual(coltype.StorageType(dt), f.Type) {
		return dt
	}
	return f.Type
}

// damagedArrow gives a SQLSTATE to an error or a panic of arrow-go.
func damagedArrow(err *error) {
	if p := recover(); p != nil {
		*err = sqlstate.New(sqlstate.DataCorrupted, "the Arrow data is damaged: %v", p)
	} else if sqlstate.CodeOf(*err) == sqlstate.InternalError {
		*err = sqlstate.New(sqlstate.DataCorrupted, "the Arrow data is damaged or incomplete: %w", *err)
	}
}

type arrowBatches struct {
	*arrowRecords
	ctx     context.Context
	types   *arrow.Schema
	columns []int
	record  arrow.RecordBatch
	done    int64 // rows of record
	step    int64
	ended   bool
}

// Next implements source.Batches.
func (b *arrowBatches) Next() (_ *columnar.Batch, err error) {
	if err := b.ctx.Err(); err != nil {
		return nil, err
	}
	defer damagedArrow(&err)
	for !b.ended && (b.record == nil || b.done == b.record.NumRows()) {
		b.record, err = b.read()
		b.ended = err == io.EOF
		if b.ended {
			break
		}
		if err != nil {
			return nil, err
		}
		size := int64(1)
		for _, column := range b.record.Columns() {
			size += int64(column.Data().SizeInBytes())
		}
		b.done, b.step = 0, min(arrowBatchRows, 1+b.record.NumRows()*arrowBatchBytes/size)
	}
	if b.ended {
		return nil, nil
	}
	rows := b.record.NewSlice(b.done, min(b.done+b.step, b.record.NumRows()))
	b.done += rows.NumRows()
	out := &columnar.Batch{Len: int(rows.NumRows())}
	for _, c := range b.columns {
		field := b.types.Field(c)
		v, err := assign.Import(rows.Column(c), catalog.PhysicalType(field.Type))
		if err != nil {
			return nil, prefixed(withState(err, sqlstate.DataCorrupted), "column %q", field.Name)
		}
		out.Cols = append(out.Cols, v)
	}
	return out, nil
}
