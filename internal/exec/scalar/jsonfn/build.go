package jsonfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	for _, dt := range bothTypes {
		name := dt.String()
		// Each of these takes its flags and then any number of values.
		constructor := func(name, doc string, fn func(int) rowFunc, flags ...arrow.DataType) {
			run := builds(fn(len(flags)))
			f := declare(name, doc, form(dt, run, flags...), variadic(form(dt, run, append(flags, nil)...)))
			f.NonStrict, f.NeverNull, f.Internal = true, true, len(flags) > 0
		}
		constructor(name+"_build_array", "An array of the arguments.", buildArray)
		constructor(name+"_build_object", "An object of alternating keys and values.", buildObject)
		constructor(name+"_array_constructor", "Implements JSON_ARRAY. The flag is ABSENT ON NULL.", buildArray, boolean)
		constructor(name+"_object_constructor", "Implements JSON_OBJECT. The flags are ABSENT ON NULL and WITH UNIQUE KEYS.", buildObject, boolean, boolean)
		declare(name+"_object", "An object of strings: from alternating keys and values, from pairs, or from a key array and a value array.",
			form(dt, builds(objectOfTexts), texts), firstIs(scalar.List, form(dt, builds(objectOfTexts), arrow.ListOf(texts))),
			form(dt, builds(zipObject), texts, texts))
		lowered(name+"_agg_final", "Implements "+name+"_agg over an array of its input. The flag omits NULLs.",
			firstIs(scalar.List, form(dt, builds(aggregateArray), nil, boolean))).MayBeNull = true
		lowered(name+"_object_agg_final", "Implements "+name+"_object_agg over an array of (key, value) rows. The flags omit NULLs and require unique keys.",
			firstIs(scalar.List, when(form(dt, builds(aggregateObject), nil, boolean, boolean), func(args []arrow.DataType) bool {
				pair, ok := args[0].(*arrow.ListType).Elem().(*arrow.StructType)
				return ok && pair.NumFields() == 2
			})))
	}
}

// buildArray builds an array of the arguments after the given number of flags.
func buildArray(flags int) rowFunc {
	return func(c *call, dst []byte, i int) (_ []byte, err error) {
		omitNulls := flags > 0 && c.flag(0, i)
		dst = append(dst, '[')
		for _, v := range c.Args[flags:] {
			if err == nil && !(omitNulls && v.IsNull(i)) {
				dst, err = c.encode(jsondoc.Separate(dst, ", "), v, i, ",")
			}
		}
		return append(dst, ']'), err
	}
}

func aggregateArray(c *call, dst []byte, i int) (_ []byte, err error) {
	v, row, end := elements(c.Args[0], i)
	if row == end {
		return c.null(dst, i)
	}
	dst = append(dst, '[')
	for ; row < end && err == nil; row++ {
		separator := ", "
		if null := v.IsNull(row); null && c.flag(1, i) {
			continue
		} else if !null && arrow.IsNested(v.Type.ID()) {
			separator = ", \n "
		}
		dst, err = c.encode(jsondoc.Separate(dst, separator), v, row, ",")
	}
	return append(dst, ']'), err
}

// cell is one value of a vector.
type cell struct {
	v   *columnar.Vector
	row int
}

// objectStyle holds the ways in which the functions that build objects differ.
type objectStyle struct {
	omitNulls, unique bool
	padding           string // inside the braces
}

// object appends an object of n members.
func (c *call) object(dst []byte, style objectStyle, n int, member func(k int) (key, value cell)) (_ []byte, err error) {
	start := len(dst)
	if style.unique { // the keys of omitted members count too
		if dst, err = c.object(dst, objectStyle{}, n, member); err == nil {
			_, err = c.doc.ParseTop(dst[start:])
		}
		if err == nil {
			err = c.requireUniqueKeys()
		}
	}
	dst = append(append(dst[:start], '{'), style.padding...)
	for k, separator := 0, ""; k < n && err == nil; k++ {
		key, value := member(k)
		if err = c.checkKey(key); err != nil || style.omitNulls && c.isNullMember(value) {
			continue
		}
		if dst, err = c.appendString(append(dst, separator...), c.scalarText(key.v, key.row)); err != nil {
			break
		}
		dst, err = c.encode(append(dst, " : "...), value.v, value.row, ",")
		separator = ", "
	}
	return append(append(dst, style.padding...), '}'), err
}

// isNullMember reports whether ABSENT ON NULL omits a member. As in PostgreSQL, a jsonb
// object omits JSON null too.
func (c *call) isNullMember(value cell) bool {
	return value.v.IsNull(value.row) ||
		c.Out.Type == jsonb && coltype.IsJSON(value.v.Type) && jsondoc.KindOf(value.v.BytesAt(value.row)) == jsondoc.Null
}

func (c *call) checkKey(key cell) error {
	switch dt := key.v.Type; {
	case key.v.IsNull(key.row):
		code := nullNotAllowed
		if c.Out.Type == jsonb && c.name != "jsonb_object" {
			code = sqlstate.InvalidParameter // as in PostgreSQL
		}
		return sqlstate.New(code, "the key of a JSON object must not be NULL").WithHint("Filter out NULL keys, or replace them with coalesce.")
	case arrow.IsNested(dt.ID()) || coltype.IsJSON(dt):
		return invalidArgument("the key of a JSON object cannot be of type %s", catalog.TypeName(dt)).WithHint("Cast the key to text.")
	}
	return nil
}

// buildObject builds an object of the arguments after the given number of flags.
func buildObject(flags int) rowFunc {
	return func(c *call, dst []byte, i int) ([]byte, error) {
		args := c.Args[flags:]
		if len(args)%2 != 0 {
			return dst, invalidArgument("%s needs alternating keys and values, but its last key has no value", c.name)
		}
		style := objectStyle{omitNulls: flags > 0 && c.flag(0, i), unique: flags > 0 && c.flag(1, i)}
		return c.object(dst, style, len(args)/2, func(k int) (key, value cell) { return cell{args[2*k], i}, cell{args[2*k+1], i} })
	}
}

func aggregateObject(c *call, dst []byte, i int) ([]byte, error) {
	pairs, from, to := elements(c.Args[0], i)
	return c.object(dst, objectStyle{c.flag(1, i), c.flag(2, i), " "}, to-from, func(k int) (key, value cell) {
		row := (from + k) & kernel.RowMask(pairs)
		return cell{pairs.Children[0], row}, cell{pairs.Children[1], row}
	})
}

func objectOfTexts(c *call, dst []byte, i int) ([]byte, error) {
	v, from, to := elements(c.Args[0], i)
	if v.Type.ID() != arrow.LIST {
		if (to-from)%2 != 0 {
			return dst, sqlstate.New(arraySubscriptError, "%s needs an even number of elements, but got %d", c.name, to-from)
		}
		return c.object(dst, objectStyle{}, (to-from)/2, func(k int) (key, value cell) { return cell{v, from + 2*k}, cell{v, from + 2*k + 1} })
	}
	for row := from; row < to; row++ {
		if _, first, end := elements(v, row); v.IsNull(row) || end-first != 2 {
			return dst, sqlstate.New(arraySubscriptError, "%s needs two elements in each inner array", c.name)
		}
	}
	return c.object(dst, objectStyle{}, to-from, func(k int) (key, value cell) {
		pair, first, _ := elements(v, from+k)
		return cell{pair, first}, cell{pair, first + 1}
	})
}

func zipObject(c *call, dst []byte, i int) ([]byte, error) {
	keys, from, to := elements(c.Args[0], i)
	values, first, end := elements(c.Args[1], i)
	if to-from != end-first {
		return dst, sqlstate.New(arraySubscriptError, "%s got %d keys and %d values", c.name, to-from, end-first)
	}
	return c.object(dst, objectStyle{}, to-from, func(k int) (key, value cell) { return cell{keys, from + k}, cell{values, first + k} })
}

// MemberKernel returns the kernel that makes an object of a jsonb value and a constant key. It does not parse the value.
func MemberKernel() kernel.Func {
	return newKernel("", writes(func(c *call, dst []byte, i int) ([]byte, error) {
		if c.buf == nil {
			c.buf = append(jsondoc.AppendString([]byte("{"), c.bytes(1, i)), ": "...)
		}
		return append(append(append(dst, c.buf...), c.bytes(0, i)...), '}'), nil
	}))
}
