package mathfn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/numformat"
	"skein/internal/exec/scalar"
)

// parsedScale is the scale of to_number for a template that is not a constant.
const parsedScale = 18

func init() {
	scalar.Extend(&scalar.Function{Name: "to_char", Doc: "Formats a number by a template such as FM9,990.00.", Overloads: []scalar.Overload{
		{Params: []scalar.Kind{scalar.Number, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeToChar}}})
	scalar.Register(&scalar.Function{Name: "to_number", MayBeNull: true, Doc: "Reads a number by a template. A constant template sets the scale of the result.", Overloads: []scalar.Overload{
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
	kind, scale := scalar.KindOf(site.Args[0]), scaleOf(site.Args[0])
	return func(f *kernel.Frame) error {
		v := f.Args[0]
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			if err := t.load(f.Args[1].BytesAt(i)); err != nil {
				return dst, err
			}
			var x i128.Int
			switch kind {
			case scalar.Real:
				return t.AppendFloat(dst, float64(kernel.At[float32](v, i)), realDigits), nil
			case scalar.Double:
				return t.AppendFloat(dst, kernel.At[float64](v, i), doubleDigits), nil
			case scalar.Int2:
				x = i128.From64(int64(kernel.At[int16](v, i)))
			case scalar.Int4:
				x = i128.From64(int64(kernel.At[int32](v, i)))
			case scalar.Int8:
				x = i128.From64(kernel.At[int64](v, i))
			default:
				x = kernel.WideAt(v, i)
			}
			return t.AppendDecimal(dst, x, scale), nil
		})
	}, nil
}

func makeToNumber(site *kernel.CallSite) (kernel.Func, error) {
	var t templateCache
	scale := scaleOf(site.Result)
	return func(f *kernel.Frame) error {
		out, valid := kernel.FixedOut[i128.Int](f), f.WritableValid()
		return f.Each(func(i int) error {
			err := t.load(f.Args[1].BytesAt(i))
			if t.text == "" {
				columnar.ClearBit(valid, i)
			} else if err == nil {
				out[i], err = t.Parse(f.Args[0].BytesAt(i), scale)
			}
			return err
		})
	}, nil
}
