package parquetread

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/variant"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// A file opens with each variant as the struct that stores it. The methods here give variants the type JSON. They must
// precede any concurrent use of the file.

// HasVariants reports whether the file declares a column, or a part of one, to be a variant.
func (f *File) HasVariants() bool { return len(f.variants) > 0 }

// HasExportedVariants reports whether Skein has written variants to the file, as JSON.
func (f *File) HasExportedVariants() bool { return f.keyValues[variantsKey] != nil }

// ReadVariants reads the variants that the file declares as JSON. A struct that departs from the specification stays
// as it is, with a notice.
func (f *File) ReadVariants() {
	for _, v := range f.variants {
		if err := f.readAsVariant(v.node); err != nil {
			f.notices = append(f.notices, fmt.Sprintf("column %q has the type VARIANT, but is read as it is stored, because %v", v.path, err))
		}
	}
	f.updateTypes()
	f.markExportedVariants()
}

// variantsKey names the footer entry in which Skein lists the leaves of JSON that it has written for variants.
const variantsKey = "skein.variants"

func (f *File) markExportedVariants() {
	var positions []int
	_ = json.Unmarshal(f.keyValues[variantsKey], &positions) // Without a valid entry, they are plain JSON.
	for _, at := range positions {
		if 0 <= at && at < len(f.leaves) && f.leaves[at].typ == catalog.JSON {
			f.leaves[at].wasVariant = true
		}
	}
}

// ReadAsVariant reads a struct as JSON. It serves tables, whose schemas declare variants that their files do not.
func (f *File) ReadAsVariant(id Identity) error {
	if err := f.readAsVariant(id.node); err != nil {
		return sqlstate.New(sqlstate.DatatypeMismatch, "%s: the group of column %q is no variant: %v", f.source.Name(), f.leaves[id.node.first].path, err)
	}
	f.updateTypes()
	return nil
}

// declaredVariant is a group that the file declares to be a variant.
type declaredVariant struct {
	*node
	path string
}

func (f *File) readAsVariant(n *node) (err error) {
	if n.shredding != nil {
		return nil
	}
	n.shredding, err = variant.NewShredding(n.typ)
	if err != nil {
		return err
	}
	n.typ = catalog.JSON
	for _, l := range f.leaves[n.first:n.end] {
		if l.typ.ID() == arrow.STRING { // A string in JSON may have NUL characters, which SQL text may not.
			l.typ = catalog.Bytea
		}
	}
	return nil
}

// updateTypes passes the type of each variant up to its column.
func (f *File) updateTypes() {
	for i, c := range f.columns {
		if c.updateType() {
			f.fields[i].Type = c.typ
		}
	}
}

func (n *node) updateType() (hasVariant bool) {
	if n.shredding != nil {
		return true
	}
	for _, c := range n.children {
		hasVariant = c.updateType() || hasVariant
	}
	if hasVariant {
		n.typ = coltype.MapParts(n.typ, func(i int, _ arrow.DataType) arrow.DataType { return n.children[i].typ })
	}
	return hasVariant
}

// findSparkVariants adds the variants that only Spark's schema in the footer declares. Spark 4.0 does not annotate them.
func (f *File) findSparkVariants() {
	var schema any
	if json.Unmarshal(f.keyValues[sparkKey], &schema) == nil {
		f.matchSparkType(schema, &node{typ: arrow.StructOf(f.fields...), children: f.columns}, "")
	}
}

// matchSparkType walks a type of Spark's schema beside a node. A tool that rewrites a file may copy a schema that no
// longer applies, so fields are matched by name.
func (f *File) matchSparkType(sparkType any, n *node, path string) {
	nested, _ := sparkType.(map[string]any)
	fields, isStruct := n.typ.(*arrow.StructType)
	switch {
	case sparkType == "variant" && isStruct:
		if !slices.ContainsFunc(f.variants, func(v declaredVariant) bool { return v.node == n }) {
			f.variants = append(f.variants, declaredVariant{n, path})
		}
	case nested["type"] == "array" && n.typ.ID() == arrow.LIST:
		f.matchSparkType(nested["elementType"], n.children[0], path)
	case nested["type"] == "map" && n.typ.ID() == arrow.LIST && len(n.children[0].children) == 2:
		f.matchSparkType(nested["valueType"], n.children[0].children[1], path)
	case nested["type"] == "struct" && isStruct:
		if path != "" {
			path += "."
		}
		members, _ := nested["fields"].([]any)
		for _, m := range members {
			member, _ := m.(map[string]any)
			name, _ := member["name"].(string)
			if at, found := fields.FieldIdx(name); found {
				f.matchSparkType(member["type"], n.children[at], path+name)
			}
		}
	}
}
