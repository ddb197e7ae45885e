package writer

import (
	"bufio"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/internal/base/nullslot"
)

// arrowWriter writes an IPC stream or file, with the types that Flight clients get.
type arrowWriter struct {
	out    *bufio.Writer
	schema *arrow.Schema
	ipc    interface {
		Write(arrow.RecordBatch) error
		Close() error
	}
}

func newArrow(out io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	w := &arrowWriter{out: bufio.NewWriterSize(out, flushBytes), schema: schema}
	options := []ipc.Option{ipc.WithSchema(coltype.StorageSchema(schema))}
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
	if err := w.ipc.Write(record); err != nil {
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
