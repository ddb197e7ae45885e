package writer

import (
	"io"

	"skein/columnar"
)

// jsonArrayWriter writes the objects of jsonWriter as one array.
type jsonArrayWriter struct {
	jsonWriter
	started bool
}

func (w *jsonArrayWriter) Write(b *columnar.Batch) error {
	object, err := objectPrinter(w.keys, dense(b), w.fields)
	if err != nil {
		return err
	}
	return w.lines(b.Rows(), func(dst []byte, row int) []byte {
		before := ",\n\t"
		if !w.started {
			before, w.started = "[\n\t", true
		}
		return object(append(dst, before...), row)
	})
}

func (w *jsonArrayWriter) Close() error {
	end := "\n]\n"
	if !w.started {
		end = "[]\n"
	}
	_, err := io.WriteString(w.out, end)
	return err
}
