package jsonfn

import (
	"bytes"
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
)

// DuckDBPrefix begins the names of the functions that only DuckDB's dialect calls. They write JSON without white space.
const DuckDBPrefix = "duckdb "

func forDuckDB(name, doc string, overloads ...scalar.Overload) *scalar.Function {
	f := lowered(DuckDBPrefix+name, doc, overloads...)
	f.Gate = compat.NewerFunctions
	return f
}

func init() {
	forDuckDB("to_json", "Any value as JSON.", form(json, writes(func(c *call, dst []byte, i int) ([]byte, error) {
		return c.encode(dst, c.Args[0], i, ",")
	}), nil))
	for _, f := range []*scalar.Function{
		forDuckDB("json_array", "An array of the arguments.", variadic(form(json, writes(duckArray), nil))),
		forDuckDB("json_object", "An object of alternating keys and values.", variadic(form(json, writes(duckObject), nil))),
	} {
		f.NonStrict, f.NeverNull = true, true
		f.Properties = scalar.NullableAfterRewrite
	}
	forDuckDB("json_group_object", "An object of an array of (key, value) rows.", firstIs(scalar.List, form(json, writes(duckGroupObject), nil)))
	forDuckDB("json_merge_patch", "A document changed by a patch, as in RFC 7396. A NULL document yields the patch.",
		form(json, writes(duckMergePatch), json, json)).NonStrict = true
}

func duckArray(c *call, dst []byte, i int) (_ []byte, err error) {
	dst = append(dst, '[')
	for k := 0; k < len(c.Args) && err == nil; k++ {
		dst, err = c.encode(jsondoc.Separate(dst, ","), c.Args[k], i, ",")
	}
	return append(dst, ']'), err
}

func duckObject(c *call, dst []byte, i int) (_ []byte, err error) {
	if len(c.Args)%2 != 0 {
		return dst, invalidArgument("%s needs alternating keys and values, but its last key has no value", c.name)
	}
	dst = append(dst, '{')
	for k := 0; k < len(c.Args) && err == nil; k += 2 {
		dst, err = c.duckMember(dst, cell{c.Args[k], i}, cell{c.Args[k+1], i})
	}
	return append(dst, '}'), err
}

func duckGroupObject(c *call, dst []byte, i int) (_ []byte, err error) {
	dst = append(dst, '{')
	for pairs, row, end := elements(c.Args[0], i); row < end && err == nil; row++ {
		at := row & kernel.RowMask(pairs)
		dst, err = c.duckMember(dst, cell{pairs.Children[0], at}, cell{pairs.Children[1], at})
	}
	return append(dst, '}'), err
}

func (c *call) duckMember(dst []byte, key, value cell) ([]byte, error) {
	if err := c.checkKey(key); err != nil {
		return dst, err
	}
	name := c.scalarText(key.v, key.row)
	if key.v.Type.ID() == arrow.TIMESTAMP {
		name = toDuckDBTime(name, scalar.KindOf(key.v.Type) == scalar.TimestampTZ)
	}
	dst, err := c.appendString(jsondoc.Separate(dst, ","), name)
	if err != nil {
		return dst, err
	}
	return c.encode(append(dst, ':'), value.v, value.row, ",")
}

// encodeAsDuckDB appends a document, a timestamp or a number.
func (c *call) encodeAsDuckDB(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	switch kind := scalar.KindOf(v.Type); {
	case coltype.IsJSON(v.Type):
		document, err := c.doc.Parse(v.BytesAt(i))
		if err != nil {
			return dst, err
		}
		return compact(dst, document, false)
	case v.Type.ID() == arrow.TIMESTAMP:
		return jsondoc.AppendString(dst, toDuckDBTime(c.scalarText(v, i), kind == scalar.TimestampTZ)), nil
	}
	digits := c.scalarText(v, i)
	switch {
	case digits[len(digits)-1] > '9': // JSON has no number for NaN and Infinity.
		return jsondoc.AppendString(dst, digits), nil
	case v.Type.ID() == arrow.FLOAT32:
		return appendDuckDBFloat(dst, float64(kernel.At[float32](v, i))), nil
	case v.Type.ID() == arrow.FLOAT64:
		return appendDuckDBFloat(dst, kernel.At[float64](v, i)), nil
	}
	if point := bytes.IndexByte(digits, '.'); point >= 0 {
		digits = digits[:max(len(bytes.TrimRight(digits, "0")), point+2)]
	}
	return append(dst, digits...), nil
}

// appendDuckDBFloat writes the shortest digits of a finite number, as in 3.0, 1e21 and 1e-7.
func appendDuckDBFloat(dst []byte, x float64) []byte {
	start := len(dst)
	if size := math.Abs(x); size == 0 || 1e-6 <= size && size < 1e21 {
		if dst = strconv.AppendFloat(dst, x, 'f', -1, 64); bytes.IndexByte(dst[start:], '.') < 0 {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, x, 'e', -1, 64)
	mark := bytes.LastIndexByte(dst, 'e')
	exponent, _ := strconv.Atoi(string(dst[mark+1:]))
	return strconv.AppendInt(dst[:mark+1], int64(exponent), 10)
}

// toDuckDBTime changes an ISO 8601 timestamp in place. It gets a space for the T, and an offset loses minutes of zero.
func toDuckDBTime(iso []byte, zoned bool) []byte {
	if at := bytes.IndexByte(iso, 'T'); at >= 0 {
		iso[at] = ' '
	}
	if zoned {
		return bytes.TrimSuffix(iso, []byte(":00"))
	}
	return iso
}

func duckMergePatch(c *call, dst []byte, i int) ([]byte, error) {
	if c.Args[1].IsNull(i) {
		return c.null(dst, i)
	}
	patch, err := c.other.Parse(c.bytes(1, i))
	if err != nil {
		return dst, err
	}
	if c.Args[0].IsNull(i) {
		return compact(dst, patch, false)
	}
	target, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return c.mergePatch(dst, target, patch)
}

// mergePatch appends the members that the patch does not name, and then those of the patch. target may not exist.
func (c *call) mergePatch(dst []byte, target, patch jsondoc.Value) (_ []byte, err error) {
	if patch.Kind() != jsondoc.Object {
		return compact(dst, patch, false)
	}
	isObject := target.Exists() && target.Kind() == jsondoc.Object
	dst = append(dst, '{')
	if isObject {
		for k := target.First(); k.Exists(); k = k.NextKey() {
			var changed jsondoc.Value
			if changed, err = c.memberNamed(patch, k); err == nil && !changed.Exists() {
				dst, err = compact(append(append(jsondoc.Separate(dst, ","), k.Raw()...), ':'), k.Next(), false)
			}
			if err != nil {
				return dst, err
			}
		}
	}
	for k := patch.First(); k.Exists() && err == nil; k = k.NextKey() {
		var old jsondoc.Value
		if isObject {
			old, err = c.memberNamed(target, k)
		}
		if err == nil && k.Next().Kind() != jsondoc.Null {
			dst, err = c.mergePatch(append(append(jsondoc.Separate(dst, ","), k.Raw()...), ':'), old, k.Next())
		}
	}
	return append(dst, '}'), err
}

// memberNamed returns the value that an object has for a key of another document.
func (c *call) memberNamed(object, key jsondoc.Value) (none jsondoc.Value, err error) {
	name, err := key.Text()
	if err == nil {
		err = c.step()
	}
	if err != nil {
		return none, err
	}
	return object.Field(name), nil
}
