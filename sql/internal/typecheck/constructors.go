package typecheck

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Constructors tracks the rows, structs and lists that the statement writes as constructors. Their untyped parts get a
// default type at first, and later take their types from the expressions that they are combined with.
type Constructors struct {
	report *syntax.Reporter
	cast   func(e planner.Expr, dt arrow.DataType, location int32) planner.Expr
	rows   map[planner.Expr][]planner.Expr // the fields of each row constructor, as written
	nested map[planner.Expr]bool           // the struct literals and the empty lists
	// rowTypes has the types of the row constructors and whole rows, by identity. A column of a subquery has the
	// identical type value as its expression.
	rowTypes map[arrow.DataType]bool
}

func (c *Constructors) markNested(e planner.Expr) planner.Expr {
	c.nested[e] = true
	delete(c.rowTypes, e.Type())
	return e
}

func (c *Constructors) isUntypedList(e planner.Expr) bool {
	return c.nested[e] && e.Type().ID() == arrow.LIST
}

// IsRow reports whether e is a row constructor or a whole-row reference.
func (c *Constructors) IsRow(e planner.Expr) bool {
	if extended, ok := e.(*planner.Case); ok {
		e = extended.Else
	}
	return c.rows[e] != nil && !c.nested[e]
}

// MarkRecord makes the values of a struct type behave as rows that a subquery returns. It ignores other types.
func (c *Constructors) MarkRecord(dt arrow.DataType) {
	if dt.ID() == arrow.STRUCT {
		c.markRowType(dt)
	}
}

func (c *Constructors) markRowType(dt arrow.DataType) {
	if c.rowTypes == nil {
		c.rowTypes = map[arrow.DataType]bool{}
	}
	c.rowTypes[dt] = true
}

// TestsFields reports whether IS NULL tests the fields of e, and not its value. Under PostgreSQL's value
// rules, it also does so for a row that a subquery returns.
func (c *Constructors) TestsFields(e planner.Expr) bool {
	return c.IsRow(e) || c.rowTypes[e.Type()] && c.report.Follows(semantics.WholeRowsAsRecords)
}

// rowsByPosition gives whole rows the field names of the first row, where matching by their own names would reorder
// fields. That happens only under PostgreSQL's value rules.
func (c *Constructors) rowsByPosition(exprs []planner.Expr) []planner.Expr {
	at := slices.IndexFunc(exprs, func(e planner.Expr) bool { return c.rowTypes[e.Type()] })
	if at < 0 {
		return exprs
	}
	first, out := exprs[at].Type().(*arrow.StructType), slices.Clone(exprs)
	for i, e := range exprs {
		if !c.rowTypes[e.Type()] || len(coltype.Parts(e.Type())) != first.NumFields() || pairsByPosition(first, e.Type()) || !c.report.Follows(semantics.WholeRowsAsRecords) {
			continue
		}
		out[i] = c.report.At(renameFields(renameFields(e, constructorField), func(k int) string { return first.Field(k).Name }), c.report.LocationOf(e))
	}
	return out
}

// renameFields casts a row to a type with other field names.
func renameFields(row planner.Expr, name func(i int) string) planner.Expr {
	fields := row.Type().(*arrow.StructType).Fields()
	for i := range fields {
		fields[i].Name = name(i)
	}
	return CastIfNeeded(row, arrow.StructOf(fields...))
}

// retypeRow gives the untyped fields of a row constructor the types of the fields of dt.
// It gives [] and [NULL] the type dt, and returns any other expression unchanged.
func (c *Constructors) retypeRow(e planner.Expr, dt arrow.DataType) planner.Expr {
	if c.isUntypedList(e) && dt.ID() == arrow.LIST {
		return c.report.At(&planner.Literal{Value: e.(*planner.Literal).Value, DataType: dt}, c.report.LocationOf(e))
	}
	written, parts := c.rows[e], coltype.Parts(dt)
	if written == nil || dt.ID() != arrow.STRUCT || len(parts) != len(written) {
		return e
	}
	if c.nested[e] && sameFieldNames(e.Type(), dt) { // a literal keeps its own order
		for i, f := range e.Type().(*arrow.StructType).Fields() {
			partner, _ := dt.(*arrow.StructType).FieldByName(f.Name)
			parts[i] = partner.Type
		}
		dt = e.Type()
	}
	if !pairsByPosition(e.Type(), dt) && !isConstructor(e.Type()) { // a whole row pairs by name
		return e
	}
	args := slices.Clone(e.(*planner.Call).Args)
	for i, value := range written {
		if IsUntyped(value) {
			args[i] = c.cast(args[i], parts[i], c.report.LocationOf(value))
		} else {
			args[i] = c.retypeRow(args[i], parts[i])
		}
	}
	if pairsByPosition(e.Type(), dt) {
		dt = e.Type()
	}
	dt = coltype.MapParts(dt, func(i int, _ arrow.DataType) arrow.DataType { return args[i].Type() })
	return c.report.At(&planner.Call{Func: "row", Args: args, DataType: dt}, c.report.LocationOf(e))
}

// retypeRows lets row constructors take the types of their untyped fields from the other
// expressions.
func (c *Constructors) retypeRows(exprs ...planner.Expr) []planner.Expr {
	exprs = c.rowsByPosition(exprs)
	var model arrow.DataType
	for _, e := range exprs {
		if e.Type().ID() != arrow.STRUCT {
			continue
		}
		model = c.retypeRow(e, cmp.Or(model, e.Type())).Type()
	}
	if model == nil {
		return c.retypeLists(exprs...)
	}
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i] = c.retypeRow(e, model)
	}
	return out
}

// retypeLists gives each [] and [NULL] the type of another list among the expressions.
func (c *Constructors) retypeLists(exprs ...planner.Expr) []planner.Expr {
	if !slices.ContainsFunc(exprs, c.isUntypedList) {
		return exprs
	}
	model := slices.IndexFunc(exprs, func(e planner.Expr) bool { return e.Type().ID() == arrow.LIST && !c.isUntypedList(e) })
	out := slices.Clone(exprs)
	for i, e := range exprs {
		if model >= 0 && c.isUntypedList(e) {
			out[i] = c.retypeRow(e, exprs[model].Type())
		}
	}
	return out
}

// byPosition returns the right operand of two whole rows without its field names, if matching by those names would
// reorder fields. PostgreSQL compares whole rows by position.
func (c *Constructors) byPosition(left, right planner.Expr) planner.Expr {
	if !c.IsRow(left) || !c.IsRow(right) || pairsByPosition(left.Type(), right.Type()) {
		return right
	}
	return renameFields(right, constructorField)
}

// checkStructLiterals refuses to combine a struct literal with a struct of other field names. They
// would pair by position, and one would lose its names.
func (c *Constructors) checkStructLiterals(what string, exprs []planner.Expr) error {
	at := slices.IndexFunc(exprs, func(e planner.Expr) bool { return c.nested[e] && !c.isUntypedList(e) })
	for i := 0; at >= 0 && i < len(exprs); i++ {
		if dt := exprs[i].Type(); dt.ID() == arrow.STRUCT && !isConstructor(dt) && !sameFieldNames(exprs[at].Type(), dt) {
			return c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(exprs[i]), "the structs of %s have different field names", what).
				WithHint("Write every field in each struct, with NULL for a missing value.")
		}
	}
	return nil
}

// pairsByPosition reports whether a cast between two struct types leaves each field in place.
func pairsByPosition(a, b arrow.DataType) bool {
	partners, ok := coltype.PairParts(a, b)
	return ok && slices.IsSorted(partners)
}

// isConstructor reports whether the fields of a struct type are named f1, f2, ...
func isConstructor(dt arrow.DataType) bool {
	for i, f := range dt.(*arrow.StructType).Fields() {
		if f.Name != constructorField(i) {
			return false
		}
	}
	return true
}

func constructorField(i int) string { return "f" + strconv.Itoa(i+1) }

// sameFieldNames reports whether the struct type b has the distinct field names of a, in any order.
func sameFieldNames(a, b arrow.DataType) bool {
	fields, other := a.(*arrow.StructType).Fields(), b.(*arrow.StructType)
	return len(fields) == other.NumFields() && !slices.ContainsFunc(fields, func(f arrow.Field) bool {
		_, found := other.FieldIdx(f.Name)
		return !found
	})
}

// noteCommon records that the common type of some expressions is that of a row, if one of them has such a type.
func (c *Constructors) noteCommon(common arrow.DataType, exprs []planner.Expr) {
	if common.ID() == arrow.STRUCT && slices.ContainsFunc(exprs, func(e planner.Expr) bool { return c.rowTypes[e.Type()] }) &&
		!slices.ContainsFunc(exprs, func(e planner.Expr) bool { return e.Type() == common }) {
		c.markRowType(common)
	}
}
