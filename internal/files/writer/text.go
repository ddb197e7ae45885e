package writer

import (
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	_ "skein/internal/exec/scalar/arrayfn" // registers the casts of lists and structs
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Printer appends the text of a row that is not NULL.
type Printer func(dst []byte, row int) []byte

// NewPrinter returns the Printer of a vector. A struct is a JSON object. Other types print as
// CAST(value AS TEXT) does, with three exceptions that the cast from text reads alike.
// Booleans in a list are true and false.
// A REAL gets an exponent only from 1e15, like a DOUBLE PRECISION. An INTERVAL has
// no plus signs, which DuckDB would refuse.
func NewPrinter(v *columnar.Vector) (Printer, error) {
	if v.Type.ID() == arrow.NULL {
		return func(dst []byte, _ int) []byte { return dst }, nil
	}
	if v.Type.ID() == arrow.STRUCT {
		return jsonPrinter(v, Field{})
	}
	if v.Type.ID() == arrow.LIST {
		return listPrinter(v)
	}
	cast := casts.Appender(v.Type)
	switch {
	case cast == nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "type %s has no text form", v.Type)
	case v.Type.ID() == arrow.FLOAT32:
		return func(dst []byte, row int) []byte {
			if x := float64(kernel.At[float32](v, row)); math.Abs(x) >= 1e6 && math.Abs(x) < 1e15 {
				return strconv.AppendFloat(dst, x, 'f', -1, 32)
			}
			return cast(dst, v, row)
		}, nil
	case v.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO:
		return func(dst []byte, row int) []byte {
			out := cast(dst, v, row)
			return out[:len(dst)+len(slices.DeleteFunc(out[len(dst):], func(c byte) bool { return c == '+' }))]
		}, nil
	}
	return func(dst []byte, row int) []byte { return cast(dst, v, row) }, nil
}

func listPrinter(v *columnar.Vector) (Printer, error) {
	v, err := withTextParts(v)
	if err != nil {
		return nil, err
	}
	cast, err := casts.Kernel(v.Type, catalog.Text)
	if err != nil {
		return nil, err
	}
	out := &columnar.Vector{Type: catalog.Text, Len: v.Len, Valid: v.Valid}
	err = cast(&kernel.Frame{Args: []*columnar.Vector{v}, N: v.Len, Out: out, Scratch: new(kernel.Scratch)})
	return func(dst []byte, row int) []byte { return append(dst, out.BytesAt(row)...) }, err
}

// withTextParts returns a list with its innermost elements as text.
func withTextParts(v *columnar.Vector) (*columnar.Vector, error) {
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	convert := toText
	if v.Children[0].Type.ID() == arrow.LIST {
		convert = withTextParts
	}
	elements, err := convert(v.Children[0])
	if err != nil {
		return nil, err
	}
	out := *v
	out.Type, out.Children = arrow.ListOf(elements.Type), []*columnar.Vector{elements}
	return &out, nil
}

// toText returns the printed values of a vector.
func toText(v *columnar.Vector) (*columnar.Vector, error) {
	print, err := NewPrinter(v)
	if err != nil {
		return nil, err
	}
	b, err := columnar.NewBuilder(catalog.Text)
	var value []byte
	for row := 0; row < v.Len && err == nil; row++ {
		if v.IsNull(row) {
			b.AppendNull()
			continue
		}
		value = print(value[:0], row)
		err = b.AppendBytes(value)
	}
	if err != nil {
		return nil, err
	}
	return b.Finish(), nil
}

// IsNumber reports whether dt is an integer, floating-point, decimal or numeric type.
func IsNumber(dt arrow.DataType) bool {
	return arrow.IsInteger(dt.ID()) || arrow.IsFloating(dt.ID()) || arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt)
}

// isFinite reports whether a printed number is neither NaN nor an infinity.
func isFinite(number []byte) bool { return number[len(number)-1] <= '9' }

// flushBytes is the size at which collected lines are written.
const flushBytes = 256 << 10

// text collects the lines of a text format.
type text struct {
	out io.Writer
	buf []byte
}

// lines writes n lines, each of which line appends.
func (t *text) lines(n int, line Printer) error {
	for row := range n {
		t.buf = line(t.buf, row)
		if len(t.buf) >= flushBytes || row == n-1 {
			_, err := t.out.Write(t.buf)
			t.buf = t.buf[:0]
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (*text) Close() error { return nil }
