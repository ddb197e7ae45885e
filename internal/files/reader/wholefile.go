package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// These formats give one row for each file. No file is detected as one of them.
const (
	Text  Format = "text" // its name, its content as text, its size and its time
	Blob  Format = "blob" // the same with bytes
	Names Format = "glob" // only its name
)

// IsWhole reports whether a format gives one row for each file.
func (f Format) IsWhole() bool { return f == Text || f == Blob || f == Names }

// WholeFile is what a listing says of a file.
type WholeFile struct {
	Name     string // as the result shows it
	Size     int64
	Modified time.Time
}

// WholeFiles describes files that are read in a format for which IsWhole holds. It opens none of them.
func WholeFiles(files []WholeFile, format Format, o Options) *Dataset {
	content := catalog.Text
	if format == Blob {
		content = catalog.Bytea
	}
	fields := []arrow.Field{
		{Name: "filename", Type: catalog.Text}, {Name: "content", Type: content},
		{Name: "size", Type: catalog.BigInt}, {Name: "last_modified", Type: catalog.TimestampTZ},
	}
	if format == Names {
		fields = []arrow.Field{{Name: "file", Type: catalog.Text}}
	}
	d := &Dataset{Schema: arrow.NewSchema(fields, nil), Details: make([]ColumnDetails, len(fields))}
	known := func(value string) Source { return Source{Field: -1, Partition: &value} }
	for _, f := range files {
		columns := []Source{known(f.Name), {}, known(strconv.FormatInt(f.Size, 10)), known(f.Modified.UTC().Format(time.RFC3339Nano))}
		d.Layouts = append(d.Layouts, &Layout{
			Format: format, Columns: columns[:len(fields)],
			Conventions: textcol.Conventions{Syntax: o.Syntax}, MaxRow: cmp.Or(o.maxRow, textrows.DefaultMaxRow),
		})
		d.Parts = append(d.Parts, []source.Part{{Rows: 1, Bytes: f.Size, Bounds: make([]source.Bounds, len(fields))}})
	}
	return d
}

// openWhole reads the content of a file only if the request has that column.
func openWhole(ctx context.Context, r *request) (source.Batches, error) {
	if r.Parts != nil && len(r.Parts) == 0 {
		return &oneBatch{}, nil
	}
	batch := &columnar.Batch{Len: 1}
	for _, out := range r.outputs {
		v := out.constant
		if v == nil {
			var err error
			if v, err = readContent(ctx, r.file, r.layout, out.Type); err != nil {
				return nil, err
			}
		}
		batch.Cols = append(batch.Cols, v)
	}
	return &oneBatch{batch}, nil
}

func readContent(ctx context.Context, f source.File, l *Layout, dt arrow.DataType) (*columnar.Vector, error) {
	if f.Size() > int64(min(l.MaxRow, textrows.LargestMaxRow)) {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the file has %d bytes, but one value may have only %d", f.Size(), l.MaxRow).
			WithHint("%s raises the limit. read_csv(path, delimiter => '') reads a file of any size by lines.", l.Conventions.Syntax.Option("max_row_size", ""))
	}
	r, err := f.OpenRange(ctx, 0, f.Size())
	if err != nil {
		return nil, err
	}
	content := make([]byte, f.Size())
	_, err = io.ReadFull(r, content)
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, err
	}
	if isText := utf8.Valid(content) && bytes.IndexByte(content, 0) < 0; l.Format == Text && !isText {
		return nil, sqlstate.New(sqlstate.InvalidByteSequence, "the file has a NUL byte, or is not UTF-8").
			WithHint("read_blob reads its bytes. read_csv(path, delimiter => '') reads other encodings and compressed files by lines.")
	}
	return &columnar.Vector{Type: dt, Len: 1, Data: content, Offsets: []int32{0, int32(len(content))}}, nil
}

// oneBatch is a stream of at most one batch.
type oneBatch struct{ batch *columnar.Batch }

func (o *oneBatch) Next() (*columnar.Batch, error) {
	batch := o.batch
	o.batch = nil
	return batch, nil
}

func (*oneBatch) Close() error { return nil }
