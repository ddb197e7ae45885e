package jsonfn

import (
	"bytes"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() { casts.Register(casts.Rule{Context: castContext, Make: makeCast}) }

func castContext(from, to arrow.DataType) casts.Context {
	switch kind := scalar.KindOf(to); {
	case coltype.IsUTF8(from) && coltype.IsJSON(to), coltype.IsJSON(from) && kind == scalar.Text:
		return casts.Assignment
	case coltype.IsJSON(from) && (kind.IsNumber() || kind == scalar.Bool):
		return casts.Explicit
	}
	return casts.Never
}

func makeCast(from, to arrow.DataType) (kernel.Func, error) {
	name := "the cast to " + catalog.TypeName(to)
	want := jsondoc.Number
	switch scalar.KindOf(to) {
	case scalar.JSONB:
		return newKernel(name, writes(func(c *call, dst []byte, i int) ([]byte, error) {
			return c.doc.Normalize(dst, c.bytes(0, i))
		})), nil
	case scalar.JSON, scalar.Text:
		return newKernel(name, writes(func(c *call, dst []byte, i int) (_ []byte, err error) {
			if !coltype.IsJSON(from) {
				_, err = c.doc.ParseTop(c.bytes(0, i))
			}
			return append(dst, c.bytes(0, i)...), err
		})), nil
	case scalar.Int2:
		return newKernel(name, computes(toInteger[int16])), nil
	case scalar.Int4:
		return newKernel(name, computes(toInteger[int32])), nil
	case scalar.Int8:
		return newKernel(name, computes(toInteger[int64])), nil
	case scalar.Bool:
		want = jsondoc.Boolean
	}
	parse, err := casts.Kernel(text, to)
	return newKernel(name, func(c *call) error {
		if err := c.Each(func(i int) error { return c.need(want, c.bytes(0, i)) }); err != nil {
			return err
		}
		return parse(c.Frame)
	}), err
}

// toInteger rounds a number half away from zero.
func toInteger[T int16 | int32 | int64](c *call, i int) (T, error) {
	err := c.need(jsondoc.Number, c.bytes(0, i))
	if err == nil {
		c.buf, err = c.other.Normalize(c.buf[:0], c.bytes(0, i))
	}
	if err != nil {
		return 0, err
	}
	whole, fraction, _ := bytes.Cut(c.buf, []byte("."))
	n, err := strconv.ParseInt(string(whole), 10, 64)
	negative := whole[0] == '-'
	switch {
	case len(fraction) == 0 || fraction[0] < '5':
	case negative:
		n--
	default:
		n++
	}
	if wrapped := n != 0 && negative != (n < 0); err != nil || wrapped || int64(T(n)) != n {
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "value %.40s is out of range for type %s", c.buf, catalog.TypeName(c.Out.Type))
	}
	return T(n), nil
}
