package writer

import (
	"bufio"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/columnar"
	"skein/internal/base/nullslot"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// arrowWriter writes an IPC stream or file, with the types that Flight clients get.
type arrowWriter struct {
	out    *bufio.Writer
	schema *arrow.Schema
	stored *arrow.Schema // of the file
	ipc    interface {
		Write(arrow.RecordBatch) error
		Close() error
	}
}

func newArrow(out io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	w := &arrowWriter{out: bufio.NewWriterSize(out, flushBytes), schema: schema, stored: coltype.StorageSchema(schema)}
	if o.Fields != nil {
		w.stored = arrow.NewSchema(withTypeNames(withMaps(w.stored.Fields(), o.Fields), o.Fields), nil)
	}
	options := []ipc.Option{ipc.WithSchema(w.stored)}
	if o.Format == Arrow {
		w.ipc = ipc.NewWriter(w.out, options...)
		return w, nil
	}
	if o.Compression == Zstd {
		options = append(options, ipc.WithZstd())
	}
	var err error
	w.ipc, err = ipc.NewFileWriter(w.out, options...)
	return w, err
}

// withTypeNames adds Field.TypeName to the metadata. It changes fields in place.
func withTypeNames(fields []arrow.Field, own []Field) []arrow.Field {
	for i := range fields {
		if name := fieldAt(own, i).TypeName; name != "" {
			fields[i].Metadata = arrow.NewMetadata([]string{arrowtype.TypeNameKey}, []string{name})
		}
	}
	return fields
}

// withMaps gives Arrow's map type to the lists that have Field.Map. It changes fields in place.
func withMaps(fields []arrow.Field, own []Field) []arrow.Field {
	for i, f := range fields {
		switch t := f.Type.(type) {
		case *arrow.StructType:
			fields[i].Type = arrow.StructOf(withMaps(t.Fields(), fieldAt(own, i).Children)...)
		case *arrow.ListType:
			element := withMaps(t.Fields(), fieldAt(own, i).Children)[0]
			fields[i].Type = arrow.ListOfField(element)
			if entry, ok := element.Type.(*arrow.StructType); ok && fieldAt(own, i).Map {
				fields[i].Type = arrow.MapOf(entry.Field(0).Type, entry.Field(1).Type)
			}
		}
	}
	return fields
}

func (w *arrowWriter) Write(b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	record, err := columnar.ToArrow(b, w.schema)
	if err != nil {
		return err
	}
	defer record.Release()
	record = nullslot.Clear(record, false)
	defer record.Release()
	columns := slices.Clone(record.Columns())
	for i, f := range w.stored.Fields() {
		if arrow.TypeEqual(columns[i].DataType(), f.Type) {
			continue
		}
		columns[i], err = arrowtype.Convert(columns[i], f.Type)
		if err != nil {
			return sqlstate.New(sqlstate.NotNullViolation, "column %q: %w", f.Name, err).About(sqlstate.Object{Column: f.Name})
		}
	}
	converted := array.NewRecordBatch(w.stored, columns, record.NumRows())
	defer converted.Release()
	if err := w.ipc.Write(converted); err != nil {
		return err
	}
	return w.out.Flush()
}

func (w *arrowWriter) Close() error {
	if err := w.ipc.Close(); err != nil {
		return err
	}
	return w.out.Flush()
}
