// Package writer writes rows as Parquet, Arrow, CSV, JSON Lines or a workbook. It serves the
// command line and COPY TO. Memory is bounded by one batch, or by one row group for
// Parquet. Package reader reads every value back unchanged, except from Spreadsheet
// and where TextOptions drop a part of it.
package writer

import (
	"io"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"skein/columnar"
)

// Writer writes one file. It is used by one goroutine at a time and leaves no goroutine
// running between calls. To abandon a file, drop the Writer without Close.
type Writer interface {
	// Write appends the selected rows of a batch of physical vectors. It does not keep the
	// batch. After an error the file is unusable.
	Write(*columnar.Batch) error
	// Close completes the file. It does not close the underlying io.Writer.
	Close() error
}

// New starts a file with the columns of schema, which has public SQL types. Uncompressed
// text reaches w by the end of each Write.
func New(w io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	switch {
	case o.Format == Parquet:
		return newParquet(w, schema, o)
	case o.Format == Feather || o.Compression == "" || o.Compression == None:
		return newUncompressed(w, schema, o)
	}
	stream, err := Compress(w, o.Compression)
	if err != nil {
		return nil, err
	}
	inner, err := newUncompressed(stream, schema, o)
	if err != nil {
		return nil, err
	}
	return compressed{inner, stream}, nil
}

func newUncompressed(w io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	switch o.Format {
	case Arrow, Feather:
		return newArrow(w, schema, o)
	case XLSX:
		return newXLSX(w, schema, o)
	case JSON:
		objects := jsonWriter{text: text{out: w}, keys: jsonKeys(schema.Fields()), fields: o.Fields}
		if o.Array {
			return withTimeFormats(&jsonArrayWriter{jsonWriter: objects}, o)
		}
		return withTimeFormats(&objects, o)
	}
	rows, err := newCSV(w, schema, o)
	if err != nil {
		return nil, err
	}
	return withTimeFormats(rows, o)
}

// Compress returns a gzip or zstd stream over w. It starts no goroutine.
func Compress(w io.Writer, c Compression) (io.WriteCloser, error) {
	if c == Gzip {
		return gzip.NewWriter(w), nil
	}
	return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
}

type compressed struct {
	Writer
	stream io.Closer
}

func (c compressed) Close() error {
	if err := c.Writer.Close(); err != nil {
		return err
	}
	return c.stream.Close()
}

// uniqueNames returns the names of fields, with _1, _2 and so on after a repeated one.
// Readers of Parquet and JSON would refuse or drop a column with a repeated name.
func uniqueNames(fields []arrow.Field) []string {
	names, taken := make([]string, len(fields)), map[string]bool{}
	for _, f := range fields {
		taken[f.Name] = true
	}
	next := map[string]int{}
	for i, f := range fields {
		name := f.Name
		for next[f.Name] > 0 && taken[name] {
			name = f.Name + "_" + strconv.Itoa(next[f.Name])
			next[f.Name]++
		}
		names[i], taken[name], next[f.Name] = name, true, max(next[f.Name], 1)
	}
	return names
}

// dense returns the columns of a batch without the rows that it leaves out.
func dense(b *columnar.Batch) []*columnar.Vector {
	if b.Sel == nil {
		return b.Cols
	}
	cols := make([]*columnar.Vector, len(b.Cols))
	for i, v := range b.Cols {
		cols[i] = columnar.Gather(v, b.Sel, nil)
	}
	return cols
}
