package parquetread

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/variant"
	"skein/sqlstate"
)

// sparkKey names a footer entry of Spark, whose timestamps have microseconds.
const sparkKey = "org.apache.spark.sql.parquet.row.metadata"

// maxDepth bounds the nesting of the schema. A level therefore fits a byte.
const maxDepth = 100

// levels locates a node's values among the entries of a leaf column below it. An entry
// starts a value if its repetition level is at most rep and its definition level at
// least slot. The value is not NULL if the definition level is at least def.
type levels struct{ rep, slot, def uint8 }

// node is a column, or a part of one: a list, a struct or a leaf.
type node struct {
	typ arrow.DataType // as in vectors
	levels
	children []*node
	id       int  // of a column or a struct's field; negative if it has none
	isMap    bool // the list has the entries of a map
	// The leaves below the node are File.leaves[first:end].
	first, end int
	// shredding is set for a struct that is read as a variant. typ is then JSON.
	shredding *variant.Shredding
	// wasVariant is set for JSON that Skein has written for a variant.
	wasVariant bool
}

// leaf is a column as Parquet stores it.
type leaf struct {
	*node
	element element
	path    string
	names   []string   // the parts of path
	width   int        // of a stored value; 0 for typeByteArray
	convert conversion // nil if stored values have the layout of typ
	// unitUnknown marks an INT96 column whose writer may have stored nanoseconds.
	unitUnknown bool
	// ignoresAnnotation marks a column that is read by its physical type, although it has a logical one.
	ignoresAnnotation bool
}

// schemaBuilder turns the flat list of schema elements into trees.
type schemaBuilder struct {
	rest     []element
	leaves   []*leaf
	variants []declaredVariant
	spark    bool // Spark wrote the file
	duckdb   bool // DuckDB did
	numerics bool // see OpenWith
}

// place describes where in the schema an element stands.
type place struct {
	levels
	path   []string
	stored arrowField
}

func (f *File) buildSchema() error {
	stored, err := storedSchema(f.keyValues["ARROW:schema"])
	if err != nil {
		return fmt.Errorf("the stored Arrow schema is malformed: %w", err)
	}
	b := &schemaBuilder{rest: f.schema[1:], spark: f.keyValues[sparkKey] != nil, duckdb: strings.HasPrefix(f.createdBy, "DuckDB")}
	b.numerics = f.numerics
	var fields []arrow.Field
	f.columns, fields, err = b.members(f.schema[0].children, place{stored: stored})
	if err != nil {
		return err
	}
	if len(b.rest) > 0 {
		return errors.New("the schema has elements outside its root")
	}
	f.leaves, f.fields, f.variants = b.leaves, fields, b.variants
	legacy := f.sparkCalendar()
	for _, l := range f.leaves {
		legacy.rebase(l)
	}
	if err := f.restoreTypes(); err != nil {
		return err
	}
	for i, c := range f.columns {
		fields[i].Type, fields[i].Nullable = c.typ, c.def > 0
		c.typ = catalog.PhysicalType(c.typ) // Nested decimals stay wide.
	}
	f.findSparkVariants()
	return nil
}

// members builds the next n fields.
func (b *schemaBuilder) members(n int, parent place) (nodes []*node, fields []arrow.Field, err error) {
	for i := range n {
		e, err := b.next()
		if err != nil {
			return nil, nil, err
		}
		at := parent
		at.stored = parent.stored.member(i, e.name)
		member, err := b.field(e, at)
		if err != nil {
			return nil, nil, err
		}
		member.id = e.id
		nodes = append(nodes, member)
		fields = append(fields, arrow.Field{Name: e.name, Type: member.typ, Nullable: true})
	}
	return nodes, fields, nil
}

func (b *schemaBuilder) next() (element, error) {
	if len(b.rest) == 0 {
		return element{}, errors.New("the schema ends too early")
	}
	e := b.rest[0]
	b.rest = b.rest[1:]
	if !utf8.ValidString(e.name) || strings.ContainsRune(e.name, 0) {
		return e, fmt.Errorf("the column name %q is not valid text", e.name)
	}
	return e, nil
}

// field builds the node of an element, with its repetition.
func (b *schemaBuilder) field(e element, at place) (*node, error) {
	at.path = append(slices.Clip(at.path), e.name)
	switch e.repetition {
	case required:
	case optional:
		at.def++
	case repeated:
		return list(at, func(at place) (*node, error) { return b.value(e, at) })
	default:
		return nil, fmt.Errorf("column %q has the unknown repetition %d", e.name, e.repetition)
	}
	return b.value(e, at)
}

func list(at place, buildElement func(place) (*node, error)) (*node, error) {
	elem, err := buildElement(place{levels{at.rep + 1, at.def + 1, at.def + 1}, at.path, at.stored.child(0)})
	if err != nil {
		return nil, err
	}
	return &node{typ: arrow.ListOf(elem.typ), levels: at.levels, children: []*node{elem}, first: elem.first, end: elem.end}, nil
}

// value builds the node of an element whose repetition is already counted in at.
func (b *schemaBuilder) value(e element, at place) (*node, error) {
	if len(at.path) > maxDepth {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "column %q is nested more than %d levels deep", at.path[0], maxDepth)
	}
	if e.physical != typeGroup && e.children == 0 {
		l := &leaf{node: &node{levels: at.levels, first: len(b.leaves), end: len(b.leaves) + 1}, element: e, path: strings.Join(at.path, "."), names: at.path}
		b.leaves = append(b.leaves, l)
		err := l.chooseType(at.stored.temporalType(), b.spark, b.numerics)
		if err == nil && b.duckdb && l.convert == nil && e.kind == logicalTimestamp && e.unit == arrow.Nanosecond {
			l.convert = refuseInfinity
		}
		return l.node, err
	}
	if (e.kind == logicalList || e.kind == logicalMap) && e.children == 1 && len(b.rest) > 0 && b.rest[0].repetition == repeated {
		n, err := list(at, func(at place) (*node, error) { return b.listElement(e, at) })
		if err == nil {
			n.isMap = e.kind == logicalMap && n.children[0].typ.ID() == arrow.STRUCT && len(n.children[0].children) == 2
		}
		return n, err
	}
	children, fields, err := b.members(e.children, at)
	if err != nil {
		return nil, err
	}
	if len(children) == 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "column %q is a group without fields", strings.Join(at.path, "."))
	}
	n := &node{typ: arrow.StructOf(fields...), levels: at.levels, children: children, first: children[0].first, end: len(b.leaves)}
	if e.declared == logicalVariant {
		b.variants = append(b.variants, declaredVariant{n, strings.Join(at.path, ".")})
	}
	return n, nil
}

// listElement builds the element of a list or the entry of a map. It follows the
// specification's rules for the two-level lists of old writers.
func (b *schemaBuilder) listElement(outer element, at place) (*node, error) {
	e, err := b.next()
	if err != nil {
		return nil, err
	}
	wrapper := outer.kind == logicalList && e.children == 1 && e.name != "array" && e.name != outer.name+"_tuple" &&
		len(b.rest) > 0 && b.rest[0].repetition != repeated
	at.path = append(slices.Clip(at.path), e.name)
	if !wrapper {
		if outer.kind == logicalMap {
			e.kind = 0 // Old writers annotate the entry too.
		}
		return b.value(e, at)
	}
	if e, err = b.next(); err != nil {
		return nil, err
	}
	return b.field(e, at)
}
