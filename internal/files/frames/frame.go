// Package frames reads the data frames of a program that has opened an embedded server. The program listens on a Unix
// socket. For each request the server connects, sends one line of JSON, and receives an Arrow IPC stream and a last line
// of JSON. The program is not trusted to send valid data.
package frames

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/source"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sqlstate"
)

// UnreadableKey is the key of a field's metadata that says why the program cannot send that column.
const UnreadableKey = "skein.unreadable"

// HasIntegers reports whether the program has marked a field's decimals as integers of more than 64 bits.
func HasIntegers(f arrow.Field) bool {
	d, ok := f.Type.(arrow.DecimalType)
	return ok && d.GetScale() == 0 && f.Metadata.FindKey("skein.integers") >= 0
}

// HasNumbers reports whether the program has marked a field's texts as printed numbers, which sort by their values.
func HasNumbers(f arrow.Field) bool {
	dt, err := arrowtype.SQL(f.Type)
	return err == nil && dt == catalog.Text && f.Metadata.FindKey("skein.numbers") >= 0
}

const (
	// partRows is the size of the ranges that a scan divides among its tasks.
	partRows = 128 << 10
	// maxRows bounds the parts of a plan.
	maxRows = 1 << 36
	// valueBytes is the assumed size of a value.
	valueBytes = 8
)

// SocketOf returns where the client of a Flight socket offers its frames. No client can choose that path.
func SocketOf(flight string) string { return flight + ".frames" }

// Frame is the first Rows rows of a frame that a client offers. Its JSON is the layout of a planner.File.
type Frame struct {
	Socket string `json:"FrameSocket"`
	Name   string
	Rows   int64
	lazy   bool // the client wants to hear of each scan
}

// Describe asks a client for the columns and the length of a frame.
func Describe(ctx context.Context, socket, name string) (Frame, *arrow.Schema, error) {
	r, err := ask(ctx, socket, request{Frame: name})
	if err != nil {
		return Frame{}, nil, err
	}
	defer r.close()
	switch record, err := r.next(); {
	case err != nil:
		return Frame{}, nil, err
	case record != nil || r.outcome.Rows < 0 || r.outcome.Rows > maxRows:
		return Frame{}, nil, malformed("its description has rows, or an impossible length")
	}
	return Frame{socket, name, r.outcome.Rows, r.outcome.Lazy}, r.records.Schema(), nil
}

// Files returns the frame as the files of a scan. width is the number of its columns.
func (f Frame) Files(width int) ([]planner.File, error) {
	if f.Rows == 0 {
		return nil, nil
	}
	layout, err := json.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("encoding the layout of a frame: %w", err)
	}
	rowBytes := int64(width) * valueBytes
	file := planner.File{URL: f.Name, Size: f.Rows * rowBytes, Layout: layout}
	for start := int64(0); start < f.Rows; start += partRows {
		rows := min(partRows, f.Rows-start)
		file.Parts = append(file.Parts, planner.FilePart{Index: len(file.Parts), Rows: rows, Bytes: rows * rowBytes})
	}
	return []planner.File{file}, nil
}

// IsFrame reports whether a file comes from Frame.Files.
func IsFrame(file *planner.File) bool { return bytes.HasPrefix(file.Layout, []byte(`{"FrameSocket":`)) }

// Open returns some columns of consecutive parts of a file from Frame.Files. schema has the public types of all columns.
func Open(ctx context.Context, file *planner.File, schema *arrow.Schema, parts, columns []int) (source.Batches, error) {
	var f Frame
	if err := json.Unmarshal(file.Layout, &f); err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of a frame is malformed: %w", err)
	}
	start := int64(parts[0]) * partRows
	stop := min(start+int64(len(parts))*partRows, f.Rows)
	b := &batches{missing: stop - start}
	if len(columns) == 0 {
		return b, nil
	}
	for _, c := range columns {
		b.fields = append(b.fields, schema.Field(c))
	}
	var err error
	b.reply, err = ask(ctx, f.Socket, request{Frame: f.Name, Columns: columns, Start: start, Stop: stop})
	if err != nil {
		return nil, err
	}
	if err := b.checkTypes(); err != nil {
		b.reply.close()
		return nil, err
	}
	return b, nil
}
