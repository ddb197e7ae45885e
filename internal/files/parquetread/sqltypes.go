package parquetread

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

// typesKey names the footer entry in which package writer lists the SQL types of the
// columns. Parquet has no type for INTERVAL, JSONB and TIMESTAMP(0).
const typesKey = "skein.types"

// restoreTypes gives the columns the types that typesKey lists. pyarrow copies the entry
// when it rewrites a file, so the entry counts only if it fits the schema and
// pyarrow is not the writer.
func (f *File) restoreTypes() error {
	encoded := f.keyValues[typesKey]
	if encoded == nil || strings.HasPrefix(f.createdBy, "parquet-cpp") {
		return nil
	}
	var names []string
	if err := json.Unmarshal(encoded, &names); err != nil {
		return fmt.Errorf("the footer entry %s is malformed: %w", typesKey, err)
	}
	if len(names) != len(f.columns) {
		return nil
	}
	types := make([]arrow.DataType, len(names))
	for i, name := range names {
		// The length bounds the parser's recursion.
		if len(name) > 2*len(catalog.TypeName(f.columns[i].typ))+16 {
			return nil
		}
		var err error
		types[i], err = catalog.ParseType(name)
		if err != nil || !storedAs(types[i], f.columns[i].typ) {
			return nil
		}
	}
	for i, n := range f.columns {
		f.restoreType(n, types[i])
	}
	return nil
}

// storedAs reports whether the writer stores one type as the other.
func storedAs(declared, stored arrow.DataType) bool {
	if d, ok := declared.(arrow.NestedType); ok && coltype.IsNested(d) && declared.ID() == stored.ID() {
		s := stored.(arrow.NestedType)
		fits := d.NumFields() == s.NumFields()
		for i, field := range d.Fields() {
			fits = fits && storedAs(field.Type, s.Fields()[i].Type)
		}
		return fits
	}
	switch stamp, isStamp := declared.(*arrow.TimestampType); {
	case declared == catalog.Interval || declared == catalog.Null:
		declared = catalog.Text
	case declared == catalog.JSONB:
		declared = catalog.JSON
	case isStamp && stamp.Unit == arrow.Second:
		declared = &arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: stamp.TimeZone}
	}
	return arrow.TypeEqual(declared, stored)
}

func (f *File) restoreType(n *node, declared arrow.DataType) {
	l := f.leaves[n.first]
	switch t := declared.(type) {
	case *arrow.ListType:
		f.restoreType(n.children[0], t.Elem())
		n.typ = arrow.ListOf(n.children[0].typ)
	case *arrow.StructType:
		fields := n.typ.(*arrow.StructType).Fields()
		for i, c := range n.children {
			f.restoreType(c, t.Field(i).Type)
			fields[i].Type = c.typ
		}
		n.typ = arrow.StructOf(fields...)
	case *arrow.TimestampType:
		if t.Unit == arrow.Second && l.convert == nil {
			l.typ, l.convert = t, viaArrow(l.typ)
		}
	default:
		if declared == catalog.Interval && l.convert == nil {
			l.typ, l.convert = declared, parseIntervals
			l.element.kind = logicalUnknown // The statistics follow the order of the text.
		} else if declared == catalog.JSONB {
			l.typ, l.convert = declared, normalizeJSON
		}
	}
}

func parseIntervals(_ *leaf, dst, stored *columnar.Vector) (err error) {
	second := casts.Units["second"]
	out := extend[arrow.MonthDayNanoInterval](dst, stored.Len)
	for i := 0; i < len(out) && err == nil; i++ {
		out[i], err = casts.ParseInterval(stored.BytesAt(i), second, false)
	}
	return err
}

func normalizeJSON(_ *leaf, dst, stored *columnar.Vector) (err error) {
	// A number with an exponent grows when it is written out.
	parser := jsondoc.Parser{Grow: func(dst []byte, n int) ([]byte, error) {
		if len(dst)+n > maxPageBytes {
			return dst, errValueSize
		}
		return dst, nil
	}}
	for i := range stored.Len {
		dst.Data, err = parser.Normalize(dst.Data, stored.BytesAt(i))
		if err != nil {
			return err
		}
		dst.Offsets = append(dst.Offsets, int32(len(dst.Data)))
	}
	dst.Len += stored.Len
	return nil
}
