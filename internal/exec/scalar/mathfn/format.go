package mathfn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/numformat"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// parsedScale is the scale of to_number for a template that is not a constant.
const parsedScale = 18

func init() {
	scalar.Extend(scalar.MathFamily, &scalar.Function{Name: "to_char", Doc: "Formats a number by a template such as FM9,990.00.", Overloads: []scalar.Overload{
		{Params: []scalar.Kind{scalar.Number, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeToChar}}})
	scalar.Register(&scalar.Function{Name: "to_number", MayBeNull: true, Properties: scalar.PropagatesNulls | scalar.OftenFails,
		Doc: "Reads a number by a template. A constant template sets the scale of a decimal result.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Decimal(catalog.MaxDecimalPrecision, parsedScale)), Make: makeToNumber}}})
}

// templateCache compiles a template again only when it changes.
type templateCache struct {
	text string
	*numformat.Template
}

func (c *templateCache) load(text []byte) (err error) {
	if c.Template == nil || c.text != string(text) {
		c.text = string(text)
		c.Template, err = numformat.Compile(c.text)
	}
	return err
}

func makeToChar(site *kernel.CallSite) (kernel.Func, error) {
	const realDigits, doubleDigits = 6, 15
	var t templateCache
	kind := scalar.KindOf(site.Args[0])
	return func(f *kernel.Frame) error {
		v := f.Args[0]
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			if err := t.load(f.Args[1].BytesAt(i)); err != nil {
				return dst, err
			}
			switch kind {
			case scalar.Real:
				return t.AppendFloat(dst, float64(kernel.At[float32](v, i)), realDigits), nil
			case scalar.Double:
				return t.AppendFloat(dst, kernel.At[float64](v, i), doubleDigits), nil
			}
			x := numericvec.At(v, i)
			return t.AppendExact(dst, x), interruptIfWide(f, x)
		})
	}, nil
}

// parse reads row i of to_number. An empty template gives NULL.
func (c *templateCache) parse(f *kernel.Frame, i int) (numeric.Value, error) {
	if err := c.load(f.Args[1].BytesAt(i)); err != nil || c.text == "" {
		columnar.ClearBit(f.WritableValid(), i)
		return numeric.Value{}, err
	}
	return c.Parse(f.Args[0].BytesAt(i))
}

// makeToNumber returns the decimal or numeric type that the binder has given the call.
func makeToNumber(site *kernel.CallSite) (kernel.Func, error) {
	var t templateCache
	if coltype.IsNumeric(site.Result) {
		return func(f *kernel.Frame) error {
			return f.Numerics(func(i int) (numeric.Value, error) { return t.parse(f, i) })
		}, nil
	}
	scale := scaleOf(site.Result)
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[i128.Int](f)
		return f.Each(func(i int) error {
			x, err := t.parse(f, i)
			coefficient, fits := x.Exactly(scale)
			out[i] = coefficient
			if err == nil && !fits {
				return kernel.DecimalRangeError(catalog.MaxDecimalPrecision, scale)
			}
			return err
		})
	}, nil
}
