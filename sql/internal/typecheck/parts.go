package typecheck

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Parts types the subscripts and field names that select a part of an array, a struct or a jsonb value.
type Parts struct {
	report  *syntax.Reporter
	build   *ir.Builder
	convert func(e planner.Expr, dt arrow.DataType) (planner.Expr, error)
	aliases *Aliases
}

// subscripts checks that array has enough dimensions, and returns it followed by the
// bounds as integers. A nil bound of a slice is open.
func (p *Parts) subscripts(array planner.Expr, location int32, bounds ...planner.Expr) ([]planner.Expr, error) {
	if _, dims := coltype.Leaf(array.Type()); 2*dims < len(bounds) {
		return nil, p.report.ErrorAt(sqlstate.DatatypeMismatch, location, "a value of type %s has no dimension for this subscript", catalog.TypeName(array.Type()))
	}
	args := []planner.Expr{array}
	for i, bound := range bounds {
		if bound == nil {
			bound = IntegerLiteral([]int{1, math.MaxInt32}[i%2])
		}
		if !IsUntyped(bound) && !sqltype.IsNumber(bound.Type()) {
			return nil, p.report.ErrorAt(sqlstate.DatatypeMismatch, p.report.LocationOf(bound), "an array subscript must be an integer, not %s", catalog.TypeName(bound.Type()))
		}
		converted, err := p.convert(bound, catalog.Integer)
		if err == nil && bounds[i] != nil && pgtypes.FromZero(array.Type()) {
			converted, err = p.aliases.Shift(converted, 1)
		}
		if err != nil {
			return nil, err
		}
		args = append(args, converted)
	}
	return args, nil
}

// Subscript builds array[index].
func (p *Parts) Subscript(array, index planner.Expr, location int32) (planner.Expr, error) {
	args, err := p.subscripts(array, location, index)
	if err != nil {
		return nil, err
	}
	return p.build.Call("subscript", coltype.Parts(array.Type())[0], true, location, args...)
}

// Slice builds array[lower:upper]..., given two bounds per dimension. A nil bound is open.
func (p *Parts) Slice(array planner.Expr, bounds []planner.Expr, location int32) (planner.Expr, error) {
	args, err := p.subscripts(array, location, bounds...)
	if err != nil {
		return nil, err
	}
	return p.build.Call("slice", resultType("slice", array.Type(), args), true, location, args...)
}

// WithElements returns array with one element or one slice replaced by value, which has
// the type of that part. bounds is the subscript, or the two bounds.
func (p *Parts) WithElements(array planner.Expr, bounds []planner.Expr, value planner.Expr, location int32) (planner.Expr, error) {
	args, err := p.subscripts(array, location, bounds...)
	if err != nil {
		return nil, err
	}
	name := "set_element"
	if len(bounds) > 1 {
		name = "set_slice"
	}
	return p.build.Call(name, array.Type(), false, location, append(args, value)...)
}

// FieldIndex returns the position of the field that name refers to.
func (p *Parts) FieldIndex(row planner.Expr, name string, location int32) (int, error) {
	dt, ok := row.Type().(*arrow.StructType)
	if !ok {
		return 0, p.report.ErrorAt(sqlstate.WrongObjectType, location, "a value of type %s has no field %q: it is not a struct", catalog.TypeName(row.Type()), name)
	}
	var names []string
	for _, f := range dt.Fields() {
		names = append(names, f.Name)
	}
	name, err := p.report.MatchColumn(name, -1, names)
	switch at := slices.Index(names, name); {
	case err != nil:
		return 0, p.report.WithLocation(err, location)
	case at < 0:
		return 0, p.report.ErrorAt(sqlstate.UndefinedColumn, location, "field %q does not exist in %s", name, catalog.TypeName(dt))
	case slices.Contains(names[at+1:], name):
		return 0, p.report.ErrorAt(sqlstate.AmbiguousColumn, location, "the field name %q is ambiguous", name)
	default:
		return at, nil
	}
}

// FieldByKey returns the position of the field in s['name'].
func (p *Parts) FieldByKey(row, key planner.Expr, location int32) (int, error) {
	name, ok := key.(*untyped)
	if !ok || name.Nullable() {
		return 0, p.report.ErrorAt(sqlstate.DatatypeMismatch, location, "the subscript of a struct must be a string literal")
	}
	return p.FieldIndex(row, name.text, location)
}

// JSONSubscript converts a subscript of a jsonb value to a path element.
func (p *Parts) JSONSubscript(e planner.Expr) (planner.Expr, error) {
	if dt := e.Type(); !IsUntyped(e) && !sqltype.IsText(dt) && !sqltype.IsInteger(dt) {
		return nil, p.report.ErrorAt(sqlstate.DatatypeMismatch, p.report.LocationOf(e),
			"a jsonb subscript must be text or an integer, not %s", catalog.TypeName(dt))
	}
	return p.convert(e, catalog.Text)
}
