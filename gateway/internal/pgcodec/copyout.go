package pgcodec

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/scalar/textfn"
	"skein/sql/bind"
)

// copySignature begins the binary format of COPY.
const copySignature = "PGCOPY\n\xff\r\n\x00"

// endMarker is the line that ends the data in text and CSV.
const endMarker = `\.`

var utf8Name = []byte("UTF8")

// CopyWriter writes the data of COPY TO STDOUT as CopyData messages. Each row has a message of its own, on
// which clients rely. It is not safe for concurrent use.
type CopyWriter struct {
	format           bind.CopyFormat
	rows             *RowEncoder
	special, escaped *byteSet // the bytes that need an escape or quotes, and those that need one inside quotes
	begun            bool     // the binary header is written
	scratch          []byte
}

// NewCopyWriter returns the writer of rows that have a schema.
func NewCopyWriter(schema *arrow.Schema, format bind.CopyFormat, style Style) (_ *CopyWriter, err error) {
	w := &CopyWriter{format: format, special: setOf("\\\b\f\n\r\t\v" + string(format.Delimiter))}
	var formats []int16
	if format.Binary {
		formats = []int16{binaryFormat}
	} else if format.CSV {
		w.special, w.escaped = setOf(string([]byte{'\n', '\r', format.Delimiter, format.Quote})), setOf(string([]byte{format.Quote, format.Escape}))
	}
	w.rows, err = NewRowEncoder(schema, formats, style)
	return w, err
}

// AppendStart appends what precedes the rows.
func (w *CopyWriter) AppendStart(dst []byte) ([]byte, error) {
	if !w.format.Header {
		return dst, nil
	}
	out := append(dst, 'd', 0, 0, 0, 0)
	for c, f := range w.rows.schema.Fields() {
		if c > 0 {
			out = append(out, w.format.Delimiter)
		}
		out = w.protect(append(out, f.Name...), len(out), false)
	}
	out, err := w.endLine(out, len(dst)+5)
	if err != nil {
		return dst, err
	}
	return out, endMessage(out, len(dst))
}

// AppendRows is like RowEncoder.AppendDataRows.
func (w *CopyWriter) AppendRows(dst []byte, b *columnar.Batch, from, to int) (_ []byte, err error) {
	for k := from; k < to; k++ {
		out := append(dst, 'd', 0, 0, 0, 0)
		if w.format.Binary {
			out, err = w.rows.appendTuple(w.appendSignature(out), b, rowAt(b, k))
		} else {
			out, err = w.appendLine(out, b, rowAt(b, k))
		}
		if err == nil {
			err = endMessage(out, len(dst))
		}
		if err != nil {
			return dst, err
		}
		dst = out
	}
	return dst, nil
}

// AppendEnd appends what follows the rows.
func (w *CopyWriter) AppendEnd(dst []byte) ([]byte, error) {
	if !w.format.Binary {
		return dst, nil
	}
	out := append(w.appendSignature(append(dst, 'd', 0, 0, 0, 0)), 0xff, 0xff)
	return out, endMessage(out, len(dst))
}

// appendSignature appends the binary header once. Clients expect it in the message of the first row.
func (w *CopyWriter) appendSignature(dst []byte) []byte {
	if w.begun {
		return dst
	}
	w.begun = true
	return order.AppendUint64(append(dst, copySignature...), 0) // no flags and no extension
}

func (w *CopyWriter) appendLine(dst []byte, b *columnar.Batch, row int) (_ []byte, err error) {
	line := len(dst)
	for c, encode := range w.rows.columns {
		if c > 0 {
			dst = append(dst, w.format.Delimiter)
		}
		if isNull(encode, b.Cols[c], row) {
			dst = append(dst, w.format.Null...)
			continue
		}
		start := len(dst)
		if dst, err = encode(dst, b.Cols[c], row); err != nil {
			return nil, w.rows.inColumn(c, err)
		}
		dst = w.protect(dst, start, w.format.ForceQuote[c])
	}
	return w.endLine(dst, line)
}

// endLine ends the line that begins at start, and converts it to the encoding.
func (w *CopyWriter) endLine(dst []byte, start int) ([]byte, error) {
	if dst = append(dst, '\n'); w.format.Encoding == "" {
		return dst, nil
	}
	w.scratch = append(w.scratch[:0], dst[start:]...)
	return textfn.Convert(dst[:start], w.scratch, utf8Name, []byte(w.format.Encoding))
}

// controlLetters has the letter that stands for a control character after a backslash.
var controlLetters = [256]byte{'\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v'}

// protect escapes or quotes the value dst[start:].
func (w *CopyWriter) protect(dst []byte, start int, forceQuote bool) []byte {
	value := dst[start:]
	special := w.special.count(value)
	if w.format.CSV {
		if forceQuote || special > 0 || string(value) == w.format.Null || len(w.rows.columns) == 1 && string(value) == endMarker {
			return quoteTail(dst, start, w.format.Quote, w.escaped, w.format.Escape)
		}
		return dst
	}
	if special == 0 {
		return dst
	}
	w.scratch = append(w.scratch[:0], value...)
	dst = slices.Grow(dst[:start], len(value)+special)
	for _, c := range w.scratch {
		if w.special[c] {
			dst, c = append(dst, '\\'), cmp.Or(controlLetters[c], c)
		}
		dst = append(dst, c)
	}
	return dst
}
