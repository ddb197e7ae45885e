package reader

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/arrowtype"
	"skein/internal/assign"
	"skein/internal/coltype"
	"skein/internal/files/source"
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
}

func openArrow(ctx context.Context, f source.File, l *Layout) (*arrowFile, error) {
	a := &arrowFile{file: f, layout: l}
	records, err := a.open(ctx)
	if err != nil {
		return nil, err
	}
	fields := records.schema.Fields()
	for i, field := range fields {
		dt, err := arrowtype.SQL(field.Type)
		if err != nil {
			return nil, errors.Join(sqlstate.New(sqlstate.FeatureNotSupported, "column %q cannot be read: %w", field.Name, err), records.Close())
		}
		fields[i] = arrow.Field{Name: field.Name, Type: dt, Nullable: field.Nullable || field.Type.ID() == arrow.NULL, Metadata: field.Metadata}
	}
	a.schema = arrow.NewSchema(fields, nil)
	return a, records.Close()
}

func (a *arrowFile) Schema() *arrow.Schema { return a.schema }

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
	allocator := ipc.WithAllocator(boundedAllocator{memory.NewGoAllocator(), a.file.Size()})
	if head, _ := in.Peek(len(arrowFileMagic)); string(head) == arrowFileMagic {
		r, err := ipc.NewFileReader(io.NewSectionReader(readerAt{ctx, a.file}, 0, a.file.Size()), allocator)
		if err != nil {
			return nil, err
		}
		return &arrowRecords{content, r.Schema(), r.Read}, nil
	}
	r, err := ipc.NewReader(in, allocator)
	if err != nil {
		return nil, err
	}
	schema := r.Schema()
	read := func() (arrow.RecordBatch, error) {
		for {
			record, err := r.Read()
			if err != io.EOF {
				return record, err
			}
			// A script with several results writes one stream after another.
			if _, err := in.Peek(1); err != nil {
				return nil, err
			}
			if r, err = ipc.NewReader(in, allocator); err != nil {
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
	name, _ := f.Metadata.GetValue("ARROW:FLIGHT:SQL:TYPE_NAME")
	if dt, err := catalog.ParseType(name); err == nil && coltype.HasJSON(dt) && arrow.TypeEqual(coltype.StorageType(dt), f.Type) {
		return dt
	}
	return f.Type
}

// damagedArrow gives an error or a panic of the library a SQLSTATE.
func damagedArrow(err *error) {
	if p := recover(); p != nil {
		*err = sqlstate.New(sqlstate.DataCorrupted, "the Arrow data is damaged: %v", p)
	} else if sqlstate.CodeOf(*err) == sqlstate.InternalError {
		*err = sqlstate.New(sqlstate.DataCorrupted, "the Arrow data is damaged or incomplete: %w", *err)
	}
}

// boundedAllocator refuses a buffer that a file of its size cannot plausibly hold. The
// library allocates what a damaged length asks for.
type boundedAllocator struct {
	memory.Allocator
	fileSize int64
}

func (a boundedAllocator) Allocate(size int) []byte {
	if int64(size) > max(256<<20, min(1000*a.fileSize, a.fileSize+2<<30)) {
		panic("a buffer is too large for the file")
	}
	return a.Allocator.Allocate(size)
}

func (a boundedAllocator) Reallocate(size int, b []byte) []byte {
	grown := a.Allocate(size)
	copy(grown, b)
	return grown
}

// readerAt adapts a file to io.ReaderAt, for reads within its size.
type readerAt struct {
	ctx  context.Context
	file source.File
}

func (r readerAt) ReadAt(p []byte, offset int64) (int, error) {
	part, err := r.file.OpenRange(r.ctx, offset, int64(len(p)))
	if err != nil {
		return 0, err
	}
	n, err := io.ReadFull(part, p)
	return n, errors.Join(err, part.Close())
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
		if b.ended = err == io.EOF; b.ended {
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
