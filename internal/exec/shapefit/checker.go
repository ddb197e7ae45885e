package shapefit

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Checker finds the JSON values that a part of an inferred column cannot hold as they are. It is not safe for concurrent use.
type Checker struct {
	column string
	root   *part
	// first describes the first value that did not fit, or is empty.
	first string
}

// part is a node of the type.
type part struct {
	dt    arrow.DataType
	path  Path
	parts []*part
	// inDocument says that release 0.6 has JSON for the part, and isTime that it has JSON or text.
	inDocument, isTime, isMap bool

	name []byte // of a field
	seen bool   // the current object has the field
	need need
}

// NewChecker returns the Checker for the part of a column at a path. dt and shape are those of that part.
func NewChecker(column string, at Path, dt arrow.DataType, shape arrowtype.Shape) *Checker {
	return &Checker{column: column, root: newPart(at, dt, shape, false)}
}

func newPart(at Path, dt arrow.DataType, shape arrowtype.Shape, inDocument bool) *part {
	p := &part{dt: dt, path: at, inDocument: inDocument || shape.IsDocument(), isMap: shape.IsMap()}
	if !coltype.IsNested(dt) {
		p.isTime = shape.IsRetyped()
		return p
	}
	for i, f := range dt.(arrow.NestedType).Fields() {
		child := newPart(at.Part(i), f.Type, shape.Part(i), p.inDocument)
		child.name = []byte(f.Name)
		p.parts = append(p.parts, child)
	}
	return p
}

// Add checks a value.
func (c *Checker) Add(v jsondoc.Value) { c.add(c.root, v) }

// Err returns the error for the values since the last call, or nil if all of them fit. Widen understands it.
func (c *Checker) Err() error {
	if c.first == "" {
		return nil
	}
	about := sqlstate.Object{Column: c.column, Constraint: strings.Join(c.root.takeDemands(nil), " ")}
	err := sqlstate.New(sqlstate.InvalidText, "column %q has the type of the JSON file that it was made from, and %s", c.column, c.first).
		WithHint("Change the type of the column to JSON.")
	c.first = ""
	return err.Because(sqlstate.NarrowType, about)
}

func (p *part) takeDemands(all []string) []string {
	if p.need != noChange {
		all = append(all, demand(p.path, p.need))
	}
	p.need = noChange
	for _, child := range p.parts {
		all = child.takeDemands(all)
	}
	return all
}

func (c *Checker) add(p *part, v jsondoc.Value) {
	if p.need == needsJSON || v.Kind() == jsondoc.Null {
		return
	}
	needed := noChange
	switch {
	case coltype.IsNested(p.dt):
		if fits := c.addParts(p, v); !fits && p.inDocument {
			needed = needsJSON
		}
	case p.inDocument:
		needed = scalarNeed(p.dt, v)
	case p.isTime && v.Kind().Scalar() && scalarNeed(p.dt, v) != noChange:
		needed = needsText
	}
	if needed != noChange && c.first == "" {
		c.first = fmt.Sprintf("%.40s does not fit %s", v.Raw(), catalog.TypeName(p.dt))
	}
	p.need = max(p.need, needed)
}

// addParts checks the elements or members of a value. It reports whether the value itself is of the right kind.
func (c *Checker) addParts(p *part, v jsondoc.Value) bool {
	switch kind := v.Kind(); {
	case p.dt.ID() == arrow.STRUCT:
		return kind == jsondoc.Object && c.addFields(p, v)
	case p.isMap && kind == jsondoc.Object:
		value := p.parts[0].parts[1]
		for key := v.First(); key.Exists(); key = key.NextKey() {
			c.add(value, key.Next())
		}
		return true
	case kind != jsondoc.Array:
		return false
	case p.isMap:
		return c.addEntries(p.parts[0], v)
	}
	for e := v.First(); e.Exists(); e = e.Next() {
		c.add(p.parts[0], e)
	}
	return true
}

// addEntries is addParts for a map that is written as a list of entries, as those of Parquet files and of Arrow clients are.
func (c *Checker) addEntries(entry *part, list jsondoc.Value) bool {
	for e := list.First(); e.Exists(); e = e.Next() {
		if e.Kind() != jsondoc.Object {
			return false
		}
		key := e.Field(entry.parts[0].name)
		hasKey := key.Exists() && key.Kind() == jsondoc.String
		if !hasKey || !c.addFields(entry, e) {
			return false
		}
	}
	return true
}

// addFields is addParts for a struct, which would lose the value of an unknown or a repeated key.
func (c *Checker) addFields(p *part, object jsondoc.Value) bool {
	for _, field := range p.parts {
		field.seen = false
	}
	fits, next := true, 0
	for key := object.First(); key.Exists(); key = key.NextKey() {
		at := p.fieldAt(key, next)
		if at < 0 {
			fits = fits && key.Next().Kind() == jsondoc.Null // A struct does not tell NULL from a missing key.
			continue
		}
		field := p.parts[at]
		fits = fits && !field.seen
		field.seen, next = true, at+1
		c.add(field, key.Next())
	}
	return fits
}

// fieldAt returns the position of the field for a key, or -1. Keys usually have the order of the fields, so it starts at a guess.
func (p *part) fieldAt(key jsondoc.Value, guess int) int {
	for i := range p.parts {
		if at := (guess + i) % len(p.parts); key.IsString(p.parts[at].name) {
			return at
		}
	}
	return -1
}
