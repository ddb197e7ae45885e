package pgcodec

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/shapefit"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// maxCopyRow bounds the bytes of one row of COPY FROM.
	maxCopyRow = 128 << 20
	// copyBatchBytes is the size of the data from which a batch ends before it has all its rows.
	copyBatchBytes = 4 << 20
)

// CopyReader turns the data of COPY FROM STDIN into batches. It holds one message and one batch. It is not
// safe for concurrent use.
type CopyReader struct {
	table   string
	format  bind.CopyFormat
	columns []copyColumn
	in      copyInput
	readRow func() (size int, err error) // appends to the columns; io.EOF at the end

	lines []int64 // of the rows of the batch
	err   error   // returned after the rows of the current batch
	errAt string  // the position of err in the data, or ""
	where string  // the result of Where

	line   int64
	text   lineScanner
	fields []field
	decode []byte // the fields of a line that has escapes or quotes
	recode []byte // a line in UTF-8
}

type copyColumn struct {
	*catalog.Column
	values   *columnar.Builder
	defaults *columnar.Builder // with the option DEFAULT
	binary   decoder
	parse    casts.Conversion
}

// sentAs returns the type of the column's values in the binary format.
func (c *copyColumn) sentAs() uint32 {
	if _, dims := coltype.Leaf(c.Type); c.Declared.OID {
		return oidOf(coltype.ArrayOf(pgtypes.OID, dims))
	}
	return oidOf(c.Type)
}

// NewCopyReader returns the reader of a statement's data. Receive returns the next CopyData, which must stay
// valid until its next call, and io.EOF after the last.
func NewCopyReader(b *bind.CopyIn, style Style, receive func() ([]byte, error)) (_ *CopyReader, err error) {
	r := &CopyReader{table: b.Table.Name, format: b.Format, in: copyInput{receive: receive, limit: maxCopyRow}}
	r.readRow = r.readLine
	if b.Format.Binary {
		r.readRow = r.readTuple
	}
	for i, at := range b.Columns {
		c := copyColumn{Column: new(b.Table.Columns[at])}
		c.Type = b.Input.Field(i).Type // A timestamp may arrive with more places than it is stored with.
		built := catalog.Text
		c.parse = bind.ColumnPlaces(c.Column, catalog.PostgreSQLNumerics).Before(newParser(c.Type, style).convert)
		if stored := &b.Table.Columns[at]; shapefit.IsInferred(stored) {
			c.Type, c.parse, err = inferredParser(stored, b.Format.Binary, style)
			if err != nil {
				return nil, err
			}
		}
		if b.Format.Binary {
			built, c.binary = decodedType(c.Type), binaryDecoder(c.Type, c.sentAs())
		}
		c.values, err = columnar.NewBuilder(built)
		if err == nil && b.Format.Default != nil {
			c.defaults, err = columnar.NewBuilder(catalog.Boolean)
		}
		if err != nil {
			return nil, err
		}
		r.columns = append(r.columns, c)
	}
	return r, nil
}

// Next returns rows of the statement's Input in physical types, or nil once the client has ended the
// data. They are valid until the next call.
func (r *CopyReader) Next() (*columnar.Batch, error) {
	r.lines = r.lines[:0]
	for _, c := range r.columns {
		if c.values.Reset(); c.defaults != nil {
			c.defaults.Reset()
		}
	}
	for bytes := 0; r.err == nil && len(r.lines) < columnar.BatchRows && bytes < copyBatchBytes; {
		var size int
		size, r.err = r.readRow()
		if r.err == nil {
			r.lines, bytes = append(r.lines, r.line), bytes+size
		}
	}
	// The rows before a malformed line are returned first, because they may have an earlier error.
	switch {
	case len(r.lines) > 0 && (r.err == nil || r.err == io.EOF || r.errAt != "" && !r.format.Binary):
		return r.batch()
	case r.err == io.EOF:
		return nil, nil
	}
	r.where = r.errAt
	return nil, r.err
}

// batch converts the values that were read.
func (r *CopyReader) batch() (*columnar.Batch, error) {
	b := &columnar.Batch{Len: len(r.lines)}
	for _, c := range r.columns {
		v, err := c.parse(c.values.Vector(), nil)
		if err != nil {
			return nil, r.firstInvalid(err)
		}
		b.Cols = append(b.Cols, v)
	}
	for _, c := range r.columns {
		if c.defaults != nil {
			b.Cols = append(b.Cols, c.defaults.Vector())
		}
	}
	return b, nil
}

// firstInvalid returns the error of the first value that cannot be converted on its own, or else ofBatch.
func (r *CopyReader) firstInvalid(ofBatch error) error {
	r.err = ofBatch
	end := len(r.lines)
	for _, c := range r.columns {
		all := c.values.Vector()
		if _, err := c.parse(all, nil); err == nil {
			continue
		}
		for row := 0; row < end; row++ {
			one := columnar.Gather(all, []int32{int32(row)}, nil)
			if _, err := c.parse(one, nil); err != nil {
				r.err, r.where, end = err, r.place(r.lines[row])+", column "+c.Name, row
				if !r.format.Binary {
					r.where += excerpt(one.BytesAt(0))
				}
			}
		}
	}
	return r.err
}

// Blame makes Where report a row of the last batch as the cause of a failure.
func (r *CopyReader) Blame(row int) { r.where = r.place(r.lines[row]) }

// Where returns the position in the data that has made the statement fail, in the form of PostgreSQL's error context.
// It returns "" if no single row is the cause.
func (r *CopyReader) Where() string { return r.where }

// Ignored returns the number of bytes that the client has sent after the line that ends the data.
func (r *CopyReader) Ignored() int64 { return r.in.ignored }

func (r *CopyReader) place(line int64) string { return fmt.Sprintf("COPY %s, line %d", r.table, line) }

// invalid returns an error in the current row. more is appended to the error's position.
func (r *CopyReader) invalid(err error, more string) error {
	if !errors.Is(err, r.in.failure) {
		r.errAt = r.place(r.line) + more
	}
	return err
}

func badCopy(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.BadCopyFormat, format, args...)
}

// excerpt returns the start of some data, for an error's context.
func excerpt(p []byte) string {
	const shown = 100
	text := strings.ToValidUTF8(string(p[:min(len(p), shown)]), "")
	if len(p) > shown {
		text += "..."
	}
	return `: "` + text + `"`
}

// fit cuts the spaces that exceed the length of a VARCHAR, as PostgreSQL does.
func (c *copyColumn) fit(text []byte) []byte {
	if c.MaxLength == 0 || len(text) <= c.MaxLength || text[len(text)-1] != ' ' || c.Type.ID() != arrow.STRING {
		return text
	}
	surplus := utf8.RuneCount(text) - c.MaxLength
	for ; surplus > 0 && text[len(text)-1] == ' '; surplus-- {
		text = text[:len(text)-1]
	}
	return text
}

// copyInput is the stream of a client's CopyData messages.
type copyInput struct {
	receive func() ([]byte, error)
	limit   int    // of a row
	rest    []byte // of the current message
	pending []byte // the start of a line or a value that spans messages
	failure error  // of receive
	ignored int64
}

// fill makes sure that rest is not empty. It returns io.EOF at the end.
func (in *copyInput) fill() error {
	for len(in.rest) == 0 {
		if in.failure != nil {
			return in.failure
		}
		in.rest, in.failure = in.receive()
	}
	return nil
}

// keep moves n bytes of rest to pending.
func (in *copyInput) keep(n int) error {
	if len(in.pending)+n > in.limit {
		return in.tooLong()
	}
	if need := len(in.pending) + n; need > cap(in.pending) { // Doubling leaves less garbage than append does.
		size := 2 * need
		if size > in.limit/2 {
			size = in.limit
		}
		in.pending = append(make([]byte, 0, size), in.pending...)
	}
	in.pending, in.rest = append(in.pending, in.rest[:n]...), in.rest[n:]
	return nil
}

func (in *copyInput) tooLong() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "a row of COPY exceeds %d MiB", in.limit>>20).
		WithHint("Check the format and the line ends of the data, and look for a quote that is not closed.")
}

// drain reads the data to its end, and returns io.EOF if the client completes it.
func (in *copyInput) drain() error {
	for {
		if err := in.fill(); err != nil {
			return err
		}
		in.ignored, in.rest = in.ignored+int64(len(in.rest)), nil
	}
}
