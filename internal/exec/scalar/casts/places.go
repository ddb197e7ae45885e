package casts

import (
	"bytes"
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// CheckedPlaces names the function that returns its first argument if that passes a PlacesCheck. The
// other arguments are the constants Scale and Rounds. Plans may have it once compat.NumericChecks is open.
const CheckedPlaces = "checked_places"

// leastDigits is the number of significant digits that a rounded value must keep.
const leastDigits = 10

func init() {
	scalar.Register(&scalar.Function{
		Name: CheckedPlaces, Internal: true, Doc: "A value that a plain numeric can hold.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Any, scalar.Int4, scalar.Bool}, Result: scalar.ReturnsArg(0),
			Make: func(*kernel.CallSite) (kernel.Func, error) { return new(PlacesCheck).kernel, nil },
		}},
	})
}

// PlacesCheck refuses the values that would lose digits in a plain NUMERIC, which has a fixed
// number of places. It is not safe for concurrent use.
type PlacesCheck struct {
	Scale int
	// Rounds says that the values are approximate, as floats always are. Such a value passes if it keeps leastDigits.
	Rounds bool

	text []byte
}

func (c *PlacesCheck) kernel(f *kernel.Frame) error {
	if err := f.Each(func(i int) error {
		c.Scale, c.Rounds = scalar.IntArg(f.Args[1], i), kernel.At[byte](f.Args[2], i) != 0
		return c.row(f.Args[0], i)
	}); err != nil {
		return err
	}
	return scalar.Identity(f)
}

// Vector checks numbers, their texts, or arrays of them. Other values pass.
func (c *PlacesCheck) Vector(v *columnar.Vector) error {
	for i := range v.Len {
		if err := c.row(v, i); err != nil {
			return err
		}
	}
	return nil
}

// Conversion converts the rows of a vector that a selection lists, or all rows if that is nil.
type Conversion = func(v *columnar.Vector, sel []int32) (*columnar.Vector, error)

// Before returns a conversion that checks its rows first. A nil check passes all.
func (c *PlacesCheck) Before(convert Conversion) Conversion {
	if c == nil {
		return convert
	}
	return func(v *columnar.Vector, sel []int32) (_ *columnar.Vector, err error) {
		if sel == nil {
			err = c.Vector(v)
		}
		for i := 0; i < len(sel) && err == nil; i++ {
			err = c.row(v, int(sel[i]))
		}
		if err != nil {
			return nil, err
		}
		return convert(v, sel)
	}
}

func (c *PlacesCheck) row(v *columnar.Vector, i int) error {
	if v.Const {
		i = 0
	}
	if v.Type.ID() == arrow.NULL || v.IsNull(i) {
		return nil
	}
	if v.Dict != nil {
		return c.row(v.Dict, int(v.Codes[i]))
	}
	switch scalar.KindOf(v.Type) {
	case scalar.List:
		for at, end := v.Elements(i); at < end; at++ {
			if err := c.row(v.Children[0], at); err != nil {
				return err
			}
		}
	case scalar.Text:
		return c.Text(v.BytesAt(i))
	case scalar.JSON, scalar.JSONB:
		c.text, _ = FormatValue(c.text[:0], v, i)
		return c.Text(c.text)
	case scalar.Numeric:
		c.text, _ = FormatValue(c.text[:0], v, i)
		return c.number(c.text, c.Rounds)
	case scalar.Real:
		return c.float(float64(kernel.At[float32](v, i)), 6, 32)
	case scalar.Double:
		return c.float(kernel.At[float64](v, i), 15, 64)
	case scalar.Decimal:
		_, scale, _ := kernel.DecimalParts(v.Type)
		x, surplus := kernel.WideAt(v, i), scale-c.Scale
		if surplus <= 0 || c.Rounds && surplus+leastDigits <= len(i128.Pow10) && !kernel.InPrecision(x, surplus+leastDigits-1) {
			return nil
		}
		c.text = appendDecimal(c.text[:0], x, scale)
		return c.number(c.text, c.Rounds)
	}
	return nil
}

// float checks the digits that a cast takes from x.
func (c *PlacesCheck) float(x float64, digits, bits int) error {
	if x == 0 || math.Abs(x) >= math.Pow10(leastDigits-1-c.Scale) {
		return nil
	}
	c.text = strconv.AppendFloat(c.text[:0], x, 'e', digits-1, bits)
	return c.number(c.text, true)
}

// Text checks the text of a number, or of an array of numbers. Malformed text passes, because its parser refuses it.
func (c *PlacesCheck) Text(p []byte) error {
	if len(p) <= c.Scale && !bytes.ContainsAny(p, "eE") {
		return nil
	}
	for len(p) > 0 {
		item := p
		if at := bytes.IndexAny(p, ",:="); at >= 0 {
			item = p[:at]
		}
		p = p[min(len(item)+1, len(p)):]
		if err := c.number(bytes.Trim(item, "{}[]\" \t\r\n\v\f"), c.Rounds); err != nil {
			return err
		}
	}
	return nil
}

func (c *PlacesCheck) number(p []byte, rounds bool) error {
	first, last := nonzeroPlaces(p)
	if last <= c.Scale || rounds && first+leastDigits-1 <= c.Scale {
		return nil
	}
	return sqlstate.New(sqlstate.NumericOutOfRange, "the value %.60s has %d decimal places, but a numeric without a precision keeps %d", p, last, c.Scale).
		WithHint("Round the value, or use double precision or numeric(p,s), which has up to %d digits.", catalog.MaxDecimalPrecision)
}

// nonzeroPlaces returns how far after the point the first and the last digit other than 0 stand.
// Both are 0 for zero and for malformed text.
func nonzeroPlaces(p []byte) (first, last int) {
	exponent := 0
	if at := bytes.IndexAny(p, "eE"); at >= 0 {
		n, err := strconv.ParseInt(string(plainDigits(p[at+1:])), 10, 32)
		if err != nil {
			return 0, 0
		}
		p, exponent = p[:at], int(n)
	}
	digits, point := 0, -1
	for _, c := range bytes.TrimLeft(p, "+-") {
		switch {
		case c == '.' && point < 0:
			point = digits
		case c == '_':
		case !IsDigit(c):
			return 0, 0
		default:
			if digits++; c != '0' {
				if last = digits; first == 0 {
					first = digits
				}
			}
		}
	}
	if point < 0 {
		point = digits
	}
	if first == 0 {
		return 0, 0
	}
	return first - point - exponent, last - point - exponent
}
