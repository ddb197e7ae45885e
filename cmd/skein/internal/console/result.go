package console

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/columnar"
	"skein/internal/base/notice"
	"skein/internal/files/writer"
)

// A result ends at either limit. Each value counts as its text plus cellBytes, which
// bounds the cells that a browser must lay out.
const (
	maxRows   = 1000
	maxBytes  = 4 << 20
	cellBytes = 64
)

// result is the outcome of a statement. Values are text, as the shell prints them,
// because a JSON number cannot hold every BIGINT or DECIMAL.
type result struct {
	Columns  []column    `json:"columns"` // nil for a statement that returns no rows
	Rows     [][]*string `json:"rows"`    // a nil value is NULL
	Affected int64       `json:"affected"`
	Cut      string      `json:"cut,omitempty"` // the limit that ended the result
	Notices  []string    `json:"notices,omitempty"`

	bytes int
}

type column struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Number bool   `json:"number"`
}

func (r *result) updated(rows int64, schema *arrow.Schema) {
	r.Affected, r.Notices = rows, notice.Of(schema)
}

func (r *result) start(schema *arrow.Schema) error {
	r.Columns, r.Rows, r.Notices = []column{}, [][]*string{}, notice.Of(schema)
	for _, f := range schema.Fields() {
		name, _ := f.Metadata.GetValue(flightsql.TypeNameKey)
		r.Columns = append(r.Columns, column{Name: f.Name, Type: name, Number: writer.IsNumber(f.Type)})
	}
	return nil
}

func (r *result) opened(stream *arrow.Schema) { r.Notices = notice.Merge(r.Notices, stream) }

// add appends the rows of a batch, up to a limit. The values that cross the byte limit
// are shortened and end in an ellipsis.
func (r *result) add(batch *columnar.Batch) (more bool, err error) {
	printers := make([]writer.Printer, len(batch.Cols))
	for i, v := range batch.Cols {
		printers[i], err = writer.NewPrinter(v)
		if err != nil {
			return false, err
		}
	}
	byteLimit := fmt.Sprintf("%d MiB", maxBytes>>20)
	var text []byte
	for row := range batch.Len {
		if len(r.Rows) == maxRows {
			r.Cut = fmt.Sprintf("%d rows", maxRows)
			return false, nil
		}
		r.bytes += cellBytes * len(batch.Cols)
		if r.bytes > maxBytes {
			r.Cut = byteLimit
			return false, nil
		}
		cells := make([]*string, len(batch.Cols))
		for i, v := range batch.Cols {
			if v.IsNull(row) {
				continue
			}
			text = printers[i](text[:0], row)
			if room := max(maxBytes-r.bytes, cellBytes); len(text) > room {
				cells[i], r.Cut = new(strings.ToValidUTF8(string(text[:room]), "")+"…"), byteLimit
			} else {
				cells[i] = new(string(text))
			}
			r.bytes += len(*cells[i])
		}
		r.Rows = append(r.Rows, cells)
		if r.Cut != "" {
			return false, nil
		}
	}
	return true, nil
}
