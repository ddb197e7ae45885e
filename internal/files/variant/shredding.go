package variant

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
)

// Shredding says where the struct of a variant has the parts of its values. It is immutable.
type Shredding struct {
	metadata int // the position of that field
	root     *group
}

// group is a struct with the field value, typed_value or both. It holds a whole variant, an element of an array, or the
// value of a key.
type group struct {
	value, typed int // the positions of the fields, or -1
	// The type of typed_value sets one of these.
	isString bool
	print    printer
	element  *group
	fields   []field // in the order of their keys
}

// field is a key that is shredded.
type field struct {
	key    []byte
	prefix []byte // the key as JSON, and a colon
	at     int    // in typed_value
	*group
}

// NewShredding checks the type of a variant's struct. The error says how it departs from the specification.
func NewShredding(stored arrow.DataType) (*Shredding, error) {
	root, err := newGroup(stored, true)
	if err != nil {
		return nil, err
	}
	fields := stored.(*arrow.StructType).Fields()
	at := slices.IndexFunc(fields, func(f arrow.Field) bool { return f.Name == "metadata" && f.Type.ID() == arrow.BINARY })
	if at < 0 {
		return nil, errors.New("it has no binary field metadata")
	}
	return &Shredding{at, root}, nil
}

func newGroup(dt arrow.DataType, isRoot bool) (*group, error) {
	parts, isStruct := dt.(*arrow.StructType)
	if !isStruct {
		return nil, fmt.Errorf("it has the type %s in place of a group", catalog.TypeName(dt))
	}
	g := &group{value: -1, typed: -1}
	for i, f := range parts.Fields() {
		switch {
		case f.Name == "value" && g.value < 0 && f.Type.ID() == arrow.BINARY:
			g.value = i
		case f.Name == "typed_value" && g.typed < 0:
			g.typed = i
			if err := g.setType(f.Type); err != nil {
				return nil, err
			}
		case f.Name == "metadata" && isRoot, strings.HasPrefix(f.Name, "_"): // The specification lets readers ignore the latter.
		default:
			return nil, fmt.Errorf("it has the unexpected field %q", f.Name)
		}
	}
	if g.value < 0 && g.typed < 0 {
		return nil, errors.New("it has neither value nor typed_value")
	}
	return g, nil
}

func (g *group) setType(dt arrow.DataType) (err error) {
	switch t := dt.(type) {
	case *arrow.ListType:
		g.element, err = newGroup(t.Elem(), false)
	case *arrow.StructType:
		g.fields, err = newFields(t)
	case *arrow.StringType:
		g.isString = true
	default:
		g.print = printerOf(dt)
		if g.print == nil {
			err = fmt.Errorf("it is shredded as %s", catalog.TypeName(dt))
		}
	}
	return err
}

func newFields(object *arrow.StructType) (fields []field, _ error) {
	for i, f := range object.Fields() {
		g, err := newGroup(f.Type, false)
		if err != nil {
			return nil, err
		}
		key := []byte(f.Name)
		fields = append(fields, field{key, append(jsondoc.AppendString(nil, key), ':'), i, g})
	}
	slices.SortFunc(fields, func(a, b field) int { return bytes.Compare(a.key, b.key) })
	for i := 1; i < len(fields); i++ {
		if bytes.Equal(fields[i-1].key, fields[i].key) {
			return nil, fmt.Errorf("the key %q is shredded twice", fields[i].key)
		}
	}
	return fields, nil
}

// present reports which fields of a group have a value in a row.
func (g *group) present(v *columnar.Vector, row int) (hasBinary, hasTyped bool) {
	if v.IsNull(row) {
		return false, false
	}
	return g.value >= 0 && !v.Children[g.value].IsNull(row), g.typed >= 0 && !v.Children[g.typed].IsNull(row)
}

// writeGroup writes the value that a group has in a row. Where a value is required, a missing one stands for null.
func (d *Decoder) writeGroup(g *group, v *columnar.Vector, row int) error {
	hasBinary, hasTyped := g.present(v, row)
	var binary []byte
	if hasBinary {
		binary = v.Children[g.value].BytesAt(row)
	}
	isPartlyShredded := g.fields != nil && len(binary) > 0 && binary[0]&3 == basicObject
	switch {
	case !hasBinary && !hasTyped:
		d.text = append(d.text, "null"...)
	case !hasTyped:
		d.unread = len(binary)
		return d.writeBinary(binary)
	case hasBinary && !isPartlyShredded:
		return damaged("it has both a value and a typed_value, which are not parts of an object")
	case g.fields != nil:
		return d.writeFields(g.fields, v.Children[g.typed], row, binary)
	case g.element != nil:
		return d.writeElements(g.element, v.Children[g.typed], row)
	case g.isString:
		return d.writeString(v.Children[g.typed].BytesAt(row))
	default:
		d.text = g.print(d.text, v.Children[g.typed], row)
	}
	return nil
}

func (d *Decoder) writeElements(element *group, list *columnar.Vector, row int) error {
	if err := d.open('['); err != nil {
		return err
	}
	for i, end := list.Elements(row); i < end; i++ {
		if err := d.writeGroup(element, list.Children[0], i); err != nil {
			return err
		}
		if err := d.endItem(); err != nil {
			return err
		}
	}
	d.close(']')
	return nil
}

// writeFields writes an object. It merges the shredded fields with the members of rest, which is a binary object or nil.
func (d *Decoder) writeFields(fields []field, typed *columnar.Vector, row int, rest []byte) (err error) {
	below := len(d.members)
	var others []member
	if rest != nil {
		d.unread = len(rest)
		if others, err = d.pushMembers(rest); err != nil {
			return err
		}
	}
	if err := d.open('{'); err != nil {
		return err
	}
	for err == nil && len(fields)+len(others) > 0 {
		switch {
		case len(others) == 0, len(fields) > 0 && bytes.Compare(fields[0].key, others[0].key) < 0:
			err, fields = d.writeField(&fields[0], typed.Children[fields[0].at], row), fields[1:]
		case len(fields) > 0 && bytes.Equal(fields[0].key, others[0].key):
			err = repeatedKey(others[0].key)
		default:
			err, others = d.writeMember(others[0]), others[1:]
		}
	}
	d.close('}')
	d.members = d.members[:below]
	return err
}

// writeField writes a shredded key with its value, unless the object lacks it.
func (d *Decoder) writeField(f *field, v *columnar.Vector, row int) error {
	if hasBinary, hasTyped := f.present(v, row); !hasBinary && !hasTyped {
		return nil
	}
	d.text = append(d.text, f.prefix...)
	unread := d.unread // of the object's other members
	if err := d.writeGroup(f.group, v, row); err != nil {
		return err
	}
	d.unread = unread
	return d.endItem()
}
