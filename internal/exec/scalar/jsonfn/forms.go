package jsonfn

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

const (
	nullNotAllowed      sqlstate.Code = "22004"
	arraySubscriptError sqlstate.Code = "2202E"
	duplicateKey        sqlstate.Code = "22030"
)

// Parameter types. A nil type takes any argument, and an untyped one as text.
var (
	json, jsonb            = catalog.JSON, catalog.JSONB
	bothTypes              = []arrow.DataType{json, jsonb}
	text, integer, boolean = catalog.Text, catalog.Integer, catalog.Boolean
	texts                  = arrow.ListOf(text)
)

// call is the state of one call site.
type call struct {
	*kernel.Frame
	name       string
	doc, other jsondoc.Parser
	buf        []byte   // a document before normalization
	value      []byte   // the text of one SQL value
	path       [][]byte // nil for a NULL element
	steps      int
	asDuckDB   bool       // values are encoded with DuckDB's text
	paths      *pathState // of a function that runs a jsonpath
}

// form returns an overload whose kernel is run.
func form(result arrow.DataType, run func(c *call) error, params ...arrow.DataType) scalar.Overload {
	o := scalar.Overload{Result: scalar.Returns(result), Match: matcher(params)}
	for _, p := range params {
		kind := scalar.Any
		if p != nil {
			kind = scalar.KindOf(p)
		}
		o.Params = append(o.Params, kind)
	}
	o.Make = func(site *kernel.CallSite) (kernel.Func, error) { return newKernel(site.Name, run), nil }
	return o
}

func newKernel(name string, run func(c *call) error) kernel.Func {
	c := &call{}
	c.name, c.asDuckDB = strings.CutPrefix(name, DuckDBPrefix)
	c.doc.Grow = func(dst []byte, n int) ([]byte, error) { return c.Grow(dst, n) }
	c.doc.Reserve = func(bytes int) error { return c.Reserve(bytes) }
	c.other.Reserve = c.doc.Reserve
	return func(f *kernel.Frame) error {
		c.Frame = f
		return run(c)
	}
}

// matcher accepts the arguments that convert to params. The last parameter may repeat. An
// integer parameter also takes bigint, which drivers bind and WITH ORDINALITY returns.
func matcher(params []arrow.DataType) func([]arrow.DataType) []arrow.DataType {
	return func(args []arrow.DataType) []arrow.DataType {
		types := make([]arrow.DataType, len(args))
		for i, a := range args {
			switch p := params[min(i, len(params)-1)]; {
			case a.ID() == arrow.NULL:
				types[i] = cmp.Or(p, text)
			case p == nil:
				types[i] = a
			case casts.CanCast(a, p, false), p == integer && a.ID() == arrow.INT64:
				types[i] = p
			default:
				return nil
			}
		}
		return types
	}
}

// when restricts an overload to the argument types that pass a test.
func when(o scalar.Overload, test func(args []arrow.DataType) bool) scalar.Overload {
	match := o.Match
	o.Match = func(args []arrow.DataType) []arrow.DataType {
		if !test(args) {
			return nil
		}
		return match(args)
	}
	return o
}

// firstIs restricts the first parameter, which takes any type, to one kind.
func firstIs(kind scalar.Kind, o scalar.Overload) scalar.Overload {
	o.Params[0] = kind
	return when(o, func(args []arrow.DataType) bool { return scalar.KindOf(args[0]) == kind })
}

func variadic(o scalar.Overload) scalar.Overload {
	o.Variadic = true
	return o
}

// named adds the space-separated parameter names, and the defaults of the last parameters.
func named(o scalar.Overload, names string, defaults ...string) scalar.Overload {
	o.Names, o.Defaults = strings.Fields(names), defaults
	return o
}

// declare registers a function and returns it, so that the caller can set its properties.
func declare(name, doc string, overloads ...scalar.Overload) *scalar.Function {
	f := &scalar.Function{Name: name, Doc: doc, Overloads: overloads}
	scalar.Register(f)
	return f
}

// lowered is declare for a function that the binder calls to implement other syntax.
func lowered(name, doc string, overloads ...scalar.Overload) *scalar.Function {
	f := declare(name, doc, overloads...)
	f.Internal = true
	return f
}

// operator adds overloads to an operator. They need an operand of a JSON type, so that they
// do not compete for untyped operands.
func operator(symbol, doc string, overloads ...scalar.Overload) *scalar.Function {
	f := &scalar.Function{Name: symbol, Doc: doc, Infix: true}
	for _, o := range overloads {
		f.Overloads = append(f.Overloads, when(o, func(args []arrow.DataType) bool { return slices.ContainsFunc(args, coltype.IsJSON) }))
	}
	scalar.Extend(scalar.JSONFamily, f)
	return f
}

// rowFunc appends the result of row i.
type rowFunc func(c *call, dst []byte, i int) ([]byte, error)

// writes makes a kernel whose result is the text that fn appends.
func writes(fn rowFunc) func(*call) error {
	return func(c *call) error {
		return c.Text(func(dst []byte, i int) ([]byte, error) {
			if err := c.step(); err != nil {
				return dst, err
			}
			return fn(c, dst, i)
		})
	}
}

// builds is writes for a new document. It normalizes a jsonb result.
func builds(fn rowFunc) func(*call) error {
	return writes(func(c *call, dst []byte, i int) ([]byte, error) {
		start := len(dst)
		dst, err := fn(c, dst, i)
		if err != nil || len(dst) == start || c.Out.Type != jsonb {
			return dst, err
		}
		c.buf, err = kernel.WithRoom(c.Frame, c.buf[:0], len(dst)-start)
		if err != nil {
			return dst, err
		}
		c.buf = append(c.buf, dst[start:]...)
		return c.doc.Normalize(dst[:start], c.buf)
	})
}

// computes makes a kernel with a fixed-width result.
func computes[T any](fn func(c *call, i int) (T, error)) func(*call) error {
	return func(c *call) error {
		out := kernel.FixedOut[T](c.Frame)
		clear(out)
		return c.Each(func(i int) (err error) {
			if err = c.step(); err == nil {
				out[i], err = fn(c, i)
			}
			return err
		})
	}
}

// step checks for cancellation on every 64th call.
func (c *call) step() error {
	c.steps++
	if c.steps%64 != 0 {
		return nil
	}
	return c.Interrupted()
}

// null makes the result of row i NULL.
func (c *call) null(dst []byte, i int) ([]byte, error) {
	bitutil.ClearBit(c.WritableValid(), i)
	return dst, nil
}

func (c *call) bytes(arg, i int) []byte { return c.Args[arg].BytesAt(i) }

// flag reads a boolean argument. It is false if the argument is absent or NULL.
func (c *call) flag(arg, i int) bool {
	return arg < len(c.Args) && !c.Args[arg].IsNull(i) && kernel.At[byte](c.Args[arg], i) != 0
}

// elements returns the child vector of a list, and the range of row i in it.
func elements(list *columnar.Vector, i int) (child *columnar.Vector, from, to int) {
	from, to = list.Elements(i)
	return list.Children[0], from, to
}

// readPath collects row i of text and text[] arguments. A NULL becomes nil.
func (c *call) readPath(args []*columnar.Vector, i int) (_ [][]byte, err error) {
	n := len(args)
	for _, v := range args {
		if v.Type.ID() == arrow.LIST {
			from, to := v.Elements(i)
			n += to - from
		}
	}
	c.path, err = kernel.WithRoom(c.Frame, c.path[:0], n)
	if err != nil {
		return nil, err
	}
	c.path = appendPath(c.path, args, i)
	return c.path, nil
}

// appendPath is readPath without a bound on the memory.
func appendPath(path [][]byte, args []*columnar.Vector, i int) [][]byte {
	for _, v := range args {
		from, to := i, i+1
		if v.Type.ID() == arrow.LIST {
			v, from, to = elements(v, i)
		}
		for row := from; row < to; row++ {
			var element []byte
			if !v.IsNull(row) {
				if element = v.BytesAt(row); element == nil {
					element = []byte{}
				}
			}
			path = append(path, element)
		}
	}
	return path
}

// appendString appends SQL text as a JSON string, which may be six times as long.
func (c *call) appendString(dst, text []byte) ([]byte, error) {
	dst, err := c.GrowFor(dst, text, jsondoc.AppendString)
	if err != nil {
		return dst, err
	}
	return jsondoc.AppendString(dst, text), nil
}

// arrayIndex reads a path element as an integer.
func arrayIndex(element []byte) (int, bool) {
	n, err := strconv.ParseInt(string(bytes.TrimLeft(element, " \t\r\n")), 10, 32)
	return int(n), err == nil
}

func invalidArgument(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameter, format, args...)
}

// need fails unless a document is of the given kind.
func (c *call) need(want jsondoc.Kind, document []byte) error {
	if got := jsondoc.KindOf(document); got != want {
		return invalidArgument("%s needs a JSON %s, but got the %s %.40s", c.name, want, got, document).
			WithHint("Test the value with json_typeof or jsonb_typeof first.")
	}
	return nil
}
