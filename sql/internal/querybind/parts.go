package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// partBinder follows subscripts and field names into a value, to read or to replace one part of it.
type partBinder struct {
	*syntax.Reporter
	types *typecheck.Checker
	step  func(exprs int) error // see ExprBinder.step
}

// part is a field, an element or a slice of a value.
type part struct {
	value  planner.Expr
	field  int
	bounds []planner.Expr // one subscript, or two bounds per dimension; nil for a field
}

// valueBinder binds an expression. It may give an untyped one the wanted type.
type valueBinder = func(n *pgquery.Node, wanted arrow.DataType) (planner.Expr, error)

// firstPart is storedPart for a step that only reads, and so may also lead into a JSON document.
func (b *partBinder) firstPart(e planner.Expr, steps []*pgquery.Node, bind valueBinder, location int32) (part, []*pgquery.Node, error) {
	if readsEntry(e, steps) {
		return b.storedPart(e, steps, bind, location)
	}
	if member, err := jsonStep(b, e, steps[0], bind, location); member != nil || err != nil {
		return part{value: member}, steps[1:], err
	}
	return b.storedPart(e, steps, bind, location)
}

// storedPart applies the first of some steps to e, and returns the remaining steps. If one
// of several adjacent subscripts is a slice, they form one step, and [n] means [1:n].
func (b *partBinder) storedPart(e planner.Expr, steps []*pgquery.Node, bind valueBinder, location int32) (p part, rest []*pgquery.Node, err error) {
	if steps[0].GetAStar() != nil && e.Type().ID() == arrow.STRUCT {
		return part{value: e}, nil, nil
	}
	if steps[0].GetAIndices() == nil {
		p.field, err = b.types.Parts.FieldIndex(e, cmp.Or(steps[0].GetString_().GetSval(), "*"), location)
		if err == nil {
			p.value = b.types.Traits.Set(typecheck.Field(e, p.field), b.types.Traits.Of(e).Field(p.field))
			if shape := b.types.Shapes.Of(e).Part(p.field); !shape.IsZero() {
				b.types.Shapes.Set(p.value, shape)
			}
		}
		return p, steps[1:], err
	}
	if key := steps[0].GetAIndices(); !key.IsSlice && key.Uidx.GetAConst().GetSval() != nil && e.Type().ID() == arrow.STRUCT {
		p, _, err = b.storedPart(e, []*pgquery.Node{pgquery.MakeStrNode(key.Uidx.GetAConst().GetSval().Sval)}, bind, location)
		return p, steps[1:], err
	}
	var bounds []*pgquery.Node
	sliced := false
	for rest = steps; len(rest) > 0 && rest[0].GetAIndices() != nil; rest = rest[1:] {
		index := rest[0].GetAIndices()
		bounds, sliced = append(bounds, index.Lidx, index.Uidx), sliced || index.IsSlice
	}
	if !sliced {
		bounds, rest = bounds[1:2], steps[1:]
	}
	wanted := catalog.Integer
	if e.Type() == catalog.JSONB {
		wanted = catalog.Text
	}
	p.bounds = make([]planner.Expr, len(bounds))
	for i, n := range bounds {
		if n != nil && err == nil {
			p.bounds[i], err = bind(n, wanted)
		}
	}
	switch {
	case err != nil:
	case sliced:
		p.value, err = b.types.Parts.Slice(e, p.bounds, location)
	case e.Type() == catalog.JSONB:
		p.value, err = b.jsonSubscript(e, p.bounds[0], location)
	default:
		p.value, err = b.types.Parts.Subscript(e, p.bounds[0], location)
	}
	if err == nil {
		b.types.Traits.Set(p.value, b.types.Traits.Of(e))
	}
	if err == nil && !sliced {
		b.types.Shapes.Set(p.value, b.types.Shapes.Of(e).Part(0))
	}
	return p, rest, err
}

// jsonSubscript binds doc[key] as a path of one step, which is a key or an array index.
func (b *partBinder) jsonSubscript(doc, key planner.Expr, location int32) (planner.Expr, error) {
	key, err := b.types.Parts.JSONSubscript(key)
	if err != nil {
		return nil, err
	}
	return b.types.Call("jsonb_extract_path", []planner.Expr{doc, key}, location)
}

// assignPart returns old with the part at the end of steps replaced by val.
func (b *partBinder) assignPart(old planner.Expr, r *pgquery.ResTarget, steps []*pgquery.Node, val *pgquery.Node, bind valueBinder) (planner.Expr, error) {
	switch {
	case val.GetSetToDefault() != nil:
		return nil, b.Unsupported(r.Location, "assigning DEFAULT to a part of a column")
	case len(steps) == 0:
		e, err := bind(val, old.Type())
		if err != nil {
			return nil, err
		}
		return b.types.Assign(e, &catalog.Column{Name: r.Name, Type: old.Type()})
	case old.Type() == catalog.JSONB:
		return b.assignJSON(old, r, steps, val, bind)
	case steps[0].GetAStar() != nil:
		return nil, b.Unsupported(r.Location, "assigning to .*")
	}
	if err := b.step(planner.ExprSize(old)); err != nil { // old is copied
		return nil, err
	}
	p, rest, err := b.storedPart(old, steps, bind, r.Location)
	if err != nil {
		return nil, err
	}
	if len(p.bounds) > 2 {
		return nil, b.Unsupported(r.Location, "assigning to a slice of several dimensions")
	}
	value, err := b.assignPart(p.value, r, rest, val, bind)
	if err != nil {
		return nil, err
	}
	if p.bounds == nil {
		return typecheck.WithField(old, p.field, value), nil
	}
	return b.types.Parts.WithElements(old, p.bounds, value, r.Location)
}

// assignJSON returns the jsonb value old with val at the end of a path of subscripts.
func (b *partBinder) assignJSON(old planner.Expr, r *pgquery.ResTarget, steps []*pgquery.Node, val *pgquery.Node, bind valueBinder) (planner.Expr, error) {
	value, err := b.assignPart(old, r, nil, val, bind)
	if err != nil {
		return nil, err
	}
	empty := &planner.Literal{Value: "{}", DataType: catalog.JSONB} // replaces a NULL document
	args := []planner.Expr{old, value}
	for i, step := range steps {
		index := step.GetAIndices()
		if index == nil || index.IsSlice {
			return nil, b.ErrorAt(sqlstate.DatatypeMismatch, r.Location, "type jsonb has no slices or fields").WithHint("Use subscripts, as in doc['a'][0].")
		}
		key, err := bind(index.Uidx, catalog.Text)
		if err != nil {
			return nil, err
		}
		if i == 0 && sqltype.IsInteger(key.Type()) {
			empty.Value = "[]"
		}
		if key, err = b.types.Parts.JSONSubscript(key); err != nil {
			return nil, err
		}
		args = append(args, key)
	}
	args[0], err = b.types.Call("coalesce", []planner.Expr{old, empty}, r.Location)
	if err != nil {
		return nil, err
	}
	return b.types.CallInternal("jsonb_assign", args, r.Location)
}
