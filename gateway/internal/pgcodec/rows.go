package pgcodec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/sqlstate"
)

// maxSentRow bounds a row that is sent. PostgreSQL's own rows are no longer.
const maxSentRow = 1 << 30

// encoder appends a value that is not NULL.
type encoder func(dst []byte, v *columnar.Vector, i int) ([]byte, error)

// RowEncoder writes the rows of a result. It is not safe for concurrent use.
type RowEncoder struct {
	schema  *arrow.Schema
	columns []encoder
}

// NewRowEncoder returns the encoder of a result. As in Bind, formats is empty for text, or has one code for all
// columns, or one for each.
func NewRowEncoder(schema *arrow.Schema, formats []int16, style Style) (*RowEncoder, error) {
	if len(formats) > 1 && len(formats) != schema.NumFields() {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d result formats but query has %d columns", len(formats), schema.NumFields())
	}
	e := &RowEncoder{schema: schema, columns: make([]encoder, schema.NumFields())}
	for i := range e.columns {
		isBinary, err := isBinaryAt(formats, i)
		if err != nil {
			return nil, err
		}
		if f := schema.Field(i); isBinary {
			e.columns[i] = binaryEncoder(f.Type, TypeOf(f).OID, style)
		} else {
			e.columns[i] = textEncoder(f.Type, TypeOf(f).OID, style)
		}
	}
	return e, nil
}

func isBinaryAt(formats []int16, i int) (bool, error) {
	if len(formats) == 0 {
		return false, nil
	}
	code := formats[min(i, len(formats)-1)]
	if code != textFormat && code != binaryFormat {
		return false, sqlstate.New(sqlstate.InvalidParameter, "unsupported format code: %d", code)
	}
	return code == binaryFormat, nil
}

// AppendDataRows appends one DataRow message for each row in [from, to), counted among the batch's selected rows. After
// an error, the result has the messages of the preceding rows.
func (e *RowEncoder) AppendDataRows(dst []byte, b *columnar.Batch, from, to int) ([]byte, error) {
	for k := from; k < to; k++ {
		start := len(dst)
		out, err := e.appendTuple(append(dst, 'D', 0, 0, 0, 0), b, rowAt(b, k))
		if err == nil {
			err = endMessage(out, start)
		}
		if err != nil {
			return dst, err
		}
		dst = out
	}
	return dst, nil
}

func rowAt(b *columnar.Batch, k int) int {
	if b.Sel != nil {
		return int(b.Sel[k])
	}
	return k
}

// endMessage fills in the length of the message that begins at start.
func endMessage(dst []byte, start int) error {
	size := len(dst) - start - 1
	if size > maxSentRow {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a row of %d bytes exceeds the 1 GiB that PostgreSQL's protocol allows", size)
	}
	binary.BigEndian.PutUint32(dst[start+1:], uint32(size))
	return nil
}

// appendTuple appends a row in the layout that DataRow and binary COPY share.
func (e *RowEncoder) appendTuple(dst []byte, b *columnar.Batch, row int) (_ []byte, err error) {
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(e.columns)))
	for c, encode := range e.columns {
		if dst, err = appendSized(dst, encode, b.Cols[c], row); err != nil {
			return nil, e.inColumn(c, err)
		}
	}
	return dst, nil
}

func (e *RowEncoder) inColumn(c int, err error) error {
	return prefixed(fmt.Sprintf("column %q", e.schema.Field(c).Name), err)
}

// appendSized appends a value after its length, which is -1 for NULL.
func appendSized(dst []byte, encode encoder, v *columnar.Vector, i int) (_ []byte, err error) {
	dst = append(dst, 0xff, 0xff, 0xff, 0xff)
	if isNull(encode, v, i) {
		return dst, nil
	}
	start := len(dst)
	if dst, err = encode(dst, v, i); err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	return dst, nil
}

// isNull also covers the null type, which has no encoder, and whose vectors may have no bitmap.
func isNull(encode encoder, v *columnar.Vector, i int) bool { return encode == nil || v.IsNull(i) }

// prefixed puts the location of an error before its message.
func prefixed(place string, err error) error {
	var user *sqlstate.Error
	if !errors.As(err, &user) {
		return fmt.Errorf("%s: %w", place, err)
	}
	named := *user
	named.Message = place + ": " + user.Message
	return &named
}

// MayRefuse reports whether a column has a type of which the binary format cannot hold every value.
func MayRefuse(schema *arrow.Schema) bool {
	return slices.ContainsFunc(schema.Fields(), func(f arrow.Field) bool {
		instant, ok := f.Type.(*arrow.TimestampType)
		return ok && instant.Unit == arrow.Nanosecond || f.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO || arrow.IsNested(f.Type.ID())
	})
}
