// Package render prints the result of a statement. It implements the human-readable formats, and delegates the others
// to package writer.
package render

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/writer"
	"skein/internal/types/coltype"
)

// Format is a format of package writer, or one for people.
type Format = writer.Format

// The formats for people. Expanded has one line per value.
const (
	Table    Format = "table"
	Expanded Format = "expanded"
	Markdown Format = "markdown"
)

// CSV is the format of that name in package writer.
const CSV = writer.CSV

// ForPeople reports whether a format is for reading, as opposed to loading.
func ForPeople(f Format) bool { return f == Table || f == Expanded || f == Markdown }

// Formats lists the names of all formats.
func Formats() (names []string) {
	for _, f := range slices.Concat([]Format{Table}, writer.Formats(), []Format{Markdown, Expanded}) {
		names = append(names, string(f))
	}
	return names
}

// ParseFormat returns the format with a name.
func ParseFormat(name string) (Format, error) {
	if lower := strings.ToLower(name); slices.Contains(Formats(), lower) {
		return Format(lower), nil
	}
	var o writer.Options
	if o.Set("format", name) != nil {
		return "", fmt.Errorf("format %q is not one of %s", name, strings.Join(Formats(), ", "))
	}
	return o.Format, nil
}

// Batches yields batches until it returns nil. Each is valid until the next
// call.
type Batches func() (arrow.RecordBatch, error)

// Write prints all rows and returns how many there were. If batches fails, text formats
// have printed the rows before the failure.
func Write(w io.Writer, format Format, schema *arrow.Schema, batches Batches) (int64, error) {
	return WriteWith(w, writer.Options{Format: format}, schema, batches)
}

// WriteWith is Write with options. The formats for people ignore them.
func WriteWith(w io.Writer, o writer.Options, schema *arrow.Schema, batches Batches) (int64, error) {
	return WriteFitted(w, o, func() Fit { return Fit{} }, schema, batches)
}

// WriteFitted is WriteWith for a terminal. Only the format Table is fitted to it.
// It calls fit for each page, because the terminal may be resized while the rows arrive.
func WriteFitted(w io.Writer, o writer.Options, fit func() Fit, schema *arrow.Schema, batches Batches) (rows int64, err error) {
	if schema, err = sqlSchema(schema); err != nil {
		return 0, err
	}
	var out writer.Writer
	switch o.Format {
	case Table, Markdown:
		t := newPageWriter(w, schema, o.Format, fit)
		defer func() {
			if err != nil && t.hasRows() {
				_ = t.Close() // the first error matters
			}
		}()
		out = t
	case Expanded:
		out = newExpandedWriter(w, schema)
	default:
		o.Parallelism = min(runtime.GOMAXPROCS(0), maxParallelism)
		if out, err = writer.New(w, schema, o); err != nil {
			return 0, err
		}
	}
	var importer columnar.Importer
	for {
		record, err := batches()
		if err != nil {
			return rows, err
		}
		if record == nil {
			return rows, out.Close()
		}
		b, err := importer.FromRecord(record, nil)
		if err == nil {
			err = out.Write(b)
		}
		if err != nil {
			return rows, err
		}
		rows += int64(b.Len)
	}
}

// maxParallelism is about what one result stream can keep busy.
const maxParallelism = 8

// sqlSchema returns the SQL types of a result. JSON arrives as text, and only the metadata
// of its column tells it apart.
func sqlSchema(schema *arrow.Schema) (*arrow.Schema, error) {
	fields := schema.Fields()
	for i, f := range fields {
		natural, err := columnar.NaturalType(f.Type)
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", f.Name, err)
		}
		fields[i].Type = publicType(natural)
		name, _ := f.Metadata.GetValue(flightsql.TypeNameKey)
		if named, err := catalog.ParseType(name); err == nil && arrow.TypeEqual(coltype.StorageType(named), fields[i].Type) {
			fields[i].Type = named
		}
	}
	return arrow.NewSchema(fields, nil), nil
}

func publicType(dt arrow.DataType) arrow.DataType {
	if coltype.IsNested(dt) {
		return coltype.MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return publicType(part) })
	}
	return catalog.PublicType(dt)
}

// Cell returns the text of one value as CSV has it, and false for NULL. A type that Skein
// does not have is printed by Arrow.
func Cell(column arrow.Array, row int) (string, bool) {
	one := array.NewSlice(column, int64(row), int64(row+1))
	defer one.Release()
	if v, err := columnar.FromArrow(one, nil); err == nil {
		if v.IsNull(0) {
			return "", false
		}
		if print, err := writer.NewPrinter(v); err == nil {
			return string(print(nil, 0)), true
		}
	}
	return column.ValueStr(row), column.IsValid(row)
}
