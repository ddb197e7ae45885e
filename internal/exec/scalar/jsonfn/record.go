package jsonfn

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// ReadRecord is json_populate_record, except that it also converts an object to the entries of a map.
const ReadRecord = "json_read_record"

func init() {
	ofJSON := firstIs(scalar.Struct, form(json, nil, nil, json, text))
	ofJSON.Result, ofJSON.Make = scalar.ReturnsArg(0), makePopulate
	forDuckDB("json_populate_record", "json_populate_record with NULL for each value that does not convert.", ofJSON).NonStrict = true
	reader := lowered(ReadRecord, "json_populate_record that also converts an object to the entries of a map.", ofJSON)
	reader.NonStrict, reader.Gate = true, compat.NestedFileTypes
	for _, dt := range bothTypes {
		name := dt.String() + "_populate_record"
		o := firstIs(scalar.Struct, form(dt, nil, nil, dt, text))
		o.Result, o.Make = scalar.ReturnsArg(0), makePopulate
		lowered(name, "The row with its fields replaced by an object's members. The binder adds the time zone.", o).NonStrict = true
		o.Result = scalar.ResultRule{Name: "array", Of: func(args []arrow.DataType) (arrow.DataType, error) { return arrow.ListOf(args[0]), nil }}
		lowered(name+"set", "The list of such rows for an array of objects.", o).NonStrict = true
	}
}

// decoder converts JSON values to one SQL type.
type decoder struct {
	name     []byte // of a struct field
	children []*decoder
	isMap    bool // an object becomes a list of entries

	cast  kernel.Func // from text, for one value at a time; nil for text and nested types
	frame kernel.Frame
}

func newDecoder(site *kernel.CallSite, dt arrow.DataType) (d *decoder, err error) {
	input := columnar.NewConst(text, nil, 1)
	d = &decoder{frame: kernel.Frame{N: 1, Args: []*columnar.Vector{input}, Out: new(columnar.Vector), Scratch: new(kernel.Scratch)}}
	switch {
	case coltype.IsNested(dt):
		d.isMap = site.Name == ReadRecord && arrowtype.IsEntries(dt)
		for _, f := range dt.(arrow.NestedType).Fields() {
			child, err := newDecoder(site, f.Type)
			if err != nil {
				return nil, err
			}
			child.name = []byte(f.Name)
			d.children = append(d.children, child)
		}
	case coltype.IsUTF8(dt):
	case scalar.KindOf(dt) == scalar.TimestampTZ:
		d.cast, err = zonedParser(dt, site.Consts[2])
	case dt == coltype.TimeTZ:
		d.cast, err = timeTZParser(site.Consts[2])
	default:
		d.cast, err = casts.Kernel(text, dt)
	}
	return d, err
}

func makePopulate(site *kernel.CallSite) (kernel.Func, error) {
	row, err := newDecoder(site, site.Args[0])
	return newKernel(site.Name, func(c *call) error {
		return c.Build(func(out *columnar.Builder, i int) error { return row.populate(c, out, i) })
	}), err
}

// populate converts an object to a row, or an array of objects to a list of rows.
func (d *decoder) populate(c *call, out *columnar.Builder, i int) (err error) {
	set := out.Type().ID() == arrow.LIST
	if c.Args[1].IsNull(i) {
		if set {
			return nil
		}
		return out.AppendRow(c.Args[0], i)
	}
	v, err := c.doc.Parse(c.bytes(1, i))
	if err != nil {
		return err
	}
	base := cell{c.Args[0], i}
	if !set {
		return d.appendRow(c, out, v, base)
	}
	err = c.need(jsondoc.Array, v.Raw())
	for e := v.First(); e.Exists() && err == nil; e = e.Next() {
		err = d.appendRow(c, out.Child(0), e, base)
	}
	out.EndValue()
	return err
}

// appendRow converts an object. base, which may be empty, supplies the missing fields.
func (d *decoder) appendRow(c *call, out *columnar.Builder, v jsondoc.Value, base cell) error {
	if err := c.need(jsondoc.Object, v.Raw()); err != nil {
		return err
	}
	for k, field := range d.children {
		var old cell
		if base.v != nil && !base.v.IsNull(base.row) {
			old = cell{base.v.Children[k], base.row & kernel.RowMask(base.v)}
		}
		if err := field.appendValue(c, out.Child(k), v.Field(field.name), old); err != nil {
			return err
		}
	}
	out.EndValue()
	return c.Fits(0)
}

func (d *decoder) appendValue(c *call, out *columnar.Builder, v jsondoc.Value, base cell) (err error) {
	switch dt := out.Type(); {
	case !v.Exists() && base.v != nil:
		return out.AppendRow(base.v, base.row)
	case !v.Exists() || v.Kind() == jsondoc.Null:
		out.AppendNull()
		return nil
	case !arrow.IsNested(dt.ID()):
		return d.appendScalar(c, out, v)
	case c.asDuckDB && (v.Kind().Scalar() || (v.Kind() == jsondoc.Object) != (dt.ID() == arrow.STRUCT)):
		out.AppendNull()
		return nil
	case v.Kind() == jsondoc.String:
		return sqlstate.New(sqlstate.FeatureNotSupported, "converting a JSON string to type %s is not supported", catalog.TypeName(dt)).
			WithHint("Declare the field as text, and cast it.")
	case dt.ID() == arrow.STRUCT:
		return d.appendRow(c, out, v, base)
	case d.isMap && v.Kind() == jsondoc.Object:
		return d.appendEntries(c, out, v)
	case v.Kind() != jsondoc.Array:
		return sqlstate.New(sqlstate.InvalidText, "type %s needs a JSON array, but got %.40s", catalog.TypeName(dt), v.Raw())
	}
	for e := v.First(); e.Exists() && err == nil; e = e.Next() {
		err = cmp.Or(d.children[0].appendValue(c, out.Child(0), e, cell{}), c.Fits(0))
	}
	out.EndValue()
	return err
}

// appendEntries converts the members of an object.
func (d *decoder) appendEntries(c *call, out *columnar.Builder, object jsondoc.Value) (err error) {
	entry, parts := out.Child(0), d.children[0].children
	for key := object.First(); key.Exists() && err == nil; key = key.NextKey() {
		if err = parts[0].appendValue(c, entry.Child(0), key, cell{}); err == nil {
			err = cmp.Or(parts[1].appendValue(c, entry.Child(1), key.Next(), cell{}), c.Fits(0))
		}
		entry.EndValue()
	}
	out.EndValue()
	return err
}

func (d *decoder) appendScalar(c *call, out *columnar.Builder, v jsondoc.Value) error {
	value, err := content(v, out.Type())
	if out.Type() == jsonb && c.Args[1].Type == json {
		if c.other.Grow == nil {
			c.other.Grow = func(dst []byte, n int) ([]byte, error) { return dst, c.Fits(len(dst) + n) }
		}
		c.buf, err = c.other.Normalize(c.buf[:0], value)
		value = c.buf
	}
	if err != nil || d.cast == nil {
		return cmp.Or(err, out.AppendBytes(value))
	}
	input := d.frame.Args[0]
	input.Data, input.Offsets[1] = value, int32(len(value))
	*d.frame.Out = columnar.Vector{Type: out.Type(), Len: 1}
	if err := d.cast(&d.frame); err != nil && c.asDuckDB {
		out.AppendNull()
		return nil
	} else if err != nil {
		return err
	}
	return out.AppendRow(d.frame.Out, 0)
}
