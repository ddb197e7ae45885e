// Package lakescan reads the rows of a lake.Snapshot.
//
// NewPlan turns a snapshot into files with opaque layouts, which a query plan can carry. A
// Scanner reads some of those files in any process. It finds the table's fields in each file,
// promotes their types, and leaves out the deleted rows.
package lakescan

import (
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// headerMark starts a header, which goes on as JSON. A node that does not know the mark
// fails to parse the layout.
const headerMark = "lake1"

// HasHeader reports whether a layout starts with a Plan.Header.
func HasHeader(layout []byte) bool { return bytes.HasPrefix(layout, []byte(headerMark)) }

// WithCredentials returns a Plan.Header that also has vended credentials. It must not be cached or shown.
func WithCredentials(ctx context.Context, encoded []byte, creds *store.VendedCredentials) ([]byte, error) {
	keys, err := creds.Encode(ctx)
	if keys == nil {
		return encoded, err
	}
	const start = headerMark + "{"
	return slices.Concat([]byte(start+`"Loan":`), keys, []byte(","), encoded[len(start):]), nil
}

// header is what the files of a snapshot share.
type header struct {
	Credentials *store.VendedCredentials `json:"Loan,omitempty"` // See WithCredentials.
	// Fields has the columns of the table, which are Width, and then the dropped ones.
	Fields     []field
	Width      int
	ByID       bool
	Positions  []lake.File
	Equalities []lake.Equality
}

// layout describes one data file.
type layout struct {
	Rows int64 // -1 if unknown
	// Whole says that the file is one part. Otherwise its parts are its row groups.
	Whole     bool               `json:",omitempty"`
	Constants map[int32]rawValue `json:",omitempty"`
	Vector    *lake.Vector       `json:",omitempty"`
	Path      string             `json:",omitempty"`

	Positions, Equalities deleteList `json:",omitempty"`
	positions, equalities member     // set by a Scanner
}

// field is a lake.Field that can be encoded as JSON.
type field struct {
	ID       int32
	Name     string
	Stored   []string  `json:",omitempty"`
	Kind     lake.Kind `json:",omitempty"`
	Leaf     string    `json:",omitempty"` // the name of the type
	Children []field   `json:",omitempty"`
	Default  rawValue  `json:",omitzero"`

	typ arrow.DataType // public; set by resolveTypes
}

func fieldsOf(all []lake.Field) (out []field, err error) {
	for _, f := range all {
		next := field{ID: f.ID, Name: f.Name, Stored: f.Stored, Kind: f.Kind}
		switch {
		case f.Kind != lake.Leaf:
			next.Children, err = fieldsOf(f.Children)
		case f.Type.ID() == arrow.NULL:
			next.Leaf = catalog.TypeName(catalog.Text)
		default:
			next.Leaf = catalog.TypeName(f.Type)
			next.Default, err = rawValueOf(f.Name, f.Type, f.Default)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, next)
	}
	return out, nil
}

// resolveTypes sets the types of fields. It gives a map the structure of a list of structs.
func resolveTypes(fields []field) (err error) {
	for i := range fields {
		f := &fields[i]
		if f.Kind == lake.Map && len(f.Children) == 2 {
			f.Children[0].Name, f.Children[1].Name = "key", "value"
			f.Children = []field{{Name: f.Name, Kind: lake.Struct, Children: f.Children}}
		}
		if err := resolveTypes(f.Children); err != nil {
			return err
		}
		switch {
		case f.Kind == lake.Leaf:
			f.typ, err = catalog.ParseType(f.Leaf)
			if err != nil {
				return sqlstate.New(sqlstate.FeatureNotSupported, "the field %q cannot be read: %w", f.Name, err)
			}
		case f.Kind == lake.Struct && len(f.Children) > 0:
			f.typ = arrow.StructOf(arrowFields(f.Children)...)
		case len(f.Children) == 1:
			f.typ = arrow.ListOf(f.Children[0].typ)
		default:
			return sqlstate.New(sqlstate.FeatureNotSupported, "the field %q is a struct without fields, which is not supported", f.Name)
		}
	}
	return nil
}

func arrowFields(fields []field) []arrow.Field {
	out := make([]arrow.Field, len(fields))
	for i, f := range fields {
		out[i] = arrow.Field{Name: f.Name, Type: f.typ, Nullable: true}
	}
	return out
}

// find returns the field with an id, and its positions in the columns and in the structs that
// lead to it. It does not look into lists and maps.
func find(fields []field, id int32) (*field, []int) {
	for i := range fields {
		f := &fields[i]
		if f.ID == id {
			return f, []int{i}
		}
		if f.Kind == lake.Struct {
			if inner, path := find(f.Children, id); inner != nil {
				return inner, append([]int{i}, path...)
			}
		}
	}
	return nil, nil
}

// rawValue is the bytes of a value in a vector of its public type. It is nil for NULL.
type rawValue []byte

func rawValueOf(name string, dt arrow.DataType, value lake.Value) (rawValue, error) {
	id, width, le := dt.ID(), columnar.Width(dt), binary.LittleEndian
	switch v := value.(type) {
	case nil:
		return nil, nil
	case bool:
		if id == arrow.BOOL && v {
			return rawValue{1}, nil
		} else if id == arrow.BOOL {
			return rawValue{0}, nil
		}
	case int64:
		counts := arrow.IsInteger(id) || id == arrow.DATE32 || id == arrow.TIME64 || id == arrow.TIMESTAMP
		if unused := 64 - 8*width; counts && v<<unused>>unused == v {
			return le.AppendUint64(nil, uint64(v))[:width], nil
		}
	case float64:
		if id == arrow.FLOAT32 {
			return le.AppendUint32(nil, math.Float32bits(float32(v))), nil
		} else if id == arrow.FLOAT64 {
			return le.AppendUint64(nil, math.Float64bits(v)), nil
		}
	case decimal128.Num:
		if d, ok := dt.(*arrow.Decimal128Type); ok && v.FitsInPrecision(d.Precision) {
			return le.AppendUint64(le.AppendUint64(nil, v.LowBits()), uint64(v.HighBits())), nil
		}
	case string:
		if id == arrow.STRING {
			return append(rawValue{}, v...), nil
		}
	case []byte:
		if id == arrow.BINARY || id == arrow.FIXED_SIZE_BINARY && len(v) == width {
			return append(rawValue{}, v...), nil
		}
	}
	return nil, sqlstate.New(sqlstate.DataCorrupted, "the table's metadata has the value %v for %q, which is of type %s", value, name, catalog.TypeName(dt))
}

// in returns the bytes of a value in a physical type, which shortens some decimals.
func (m rawValue) in(dt arrow.DataType) []byte {
	if dt.ID() == arrow.DECIMAL64 {
		return m[:min(len(m), 8)]
	}
	return m
}

// constant returns the value as a constant vector of a physical type.
func (m rawValue) constant(dt arrow.DataType) (*columnar.Vector, error) {
	if m == nil {
		return columnar.NewNull(dt, 1), nil
	}
	v, err := vectorOf(dt, m)
	if err != nil {
		return nil, err
	}
	v.Const = true
	return v, columnar.CheckUTF8(v)
}

// vectorOf returns values, none of them NULL, in a physical type.
func vectorOf(dt arrow.DataType, values ...rawValue) (*columnar.Vector, error) {
	b, err := columnar.NewBuilder(dt)
	for i := 0; i < len(values) && err == nil; i++ {
		err = b.AppendBytes(values[i].in(dt))
	}
	if err != nil {
		return nil, err
	}
	return b.Finish(), nil
}
