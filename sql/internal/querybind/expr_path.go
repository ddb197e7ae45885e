package querybind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// reference binds a dotted name. It is a column, else the whole row of a FROM entry, else
// a column followed by struct fields, else a function's parameter, else an alias of the select list.
// The parameter of a macro comes first.
func (b *ExprBinder) reference(ref *pgquery.ColumnRef, c *ExprContext) (planner.Expr, error) {
	if len(ref.Fields) == 1 && b.names.inMacro() {
		if e, err := b.namedArgument(ref, c); e != nil || err != nil {
			return e, err
		}
	}
	e, missing := b.Columns.columnRef(ref, c.Scope)
	if code := sqlstate.CodeOf(missing); missing == nil || code == sqlstate.AmbiguousColumn || code == sqlstate.AmbiguousAlias {
		return e, missing
	}
	name := ref.Fields
	star := name[len(name)-1].GetAStar() != nil
	if star {
		name = name[:len(name)-1]
	}
	if len(name) == 1 || star && len(name) > 0 {
		if row, err := b.wholeRow(syntax.Strings(name), c.Scope, b.Columns.frame, ref.Location); row != nil || err != nil {
			return row, err
		}
	}
	const longestColumnName = 3 // schema.table.column
	for n := min(len(ref.Fields)-1, longestColumnName); n > 0; n-- {
		column, err := b.Columns.columnRef(&pgquery.ColumnRef{Fields: name[:n], Location: ref.Location}, c.Scope)
		if sqlstate.CodeOf(err) == sqlstate.AmbiguousColumn {
			return nil, err
		}
		if cause, ok := missing.(*sqlstate.Error); ok && err == nil && coltype.IsJSON(column.Type()) {
			missing = cause.WithHint("The column is JSON, not a struct. Read a field with ->>, as in doc->>'name'.")
		}
		if err == nil && column.Type().ID() == arrow.STRUCT {
			return b.path(column, name[n:], c, ref.Location)
		}
	}
	if e, err := b.namedArgument(ref, c); e != nil || err != nil {
		return e, err
	}
	if e, err := b.selectAlias(ref, c); err != nil {
		return nil, err
	} else if e != nil && (len(ref.Fields) == 1 || e.Type().ID() == arrow.STRUCT) {
		return b.path(e, name[1:], c, ref.Location)
	}
	if star && len(name) > 0 {
		_, missing = b.Columns.relation(syntax.Strings(name), c.Scope, ref.Location)
	}
	return nil, missing
}

// wholeRow returns the row of a FROM entry of s or of the queries around it, or nil.
func (b *ExprBinder) wholeRow(name []string, s *Scope, f *frame, location int32) (planner.Expr, error) {
	r, err := b.Columns.relation(name, s, location)
	if err != nil {
		if f == nil || f.context == nil || f.context.noColumns != "" {
			return nil, nil
		}
		row, err := b.wholeRow(name, f.context.Scope, f.outer, location)
		if row == nil {
			return nil, err
		}
		return b.types.Traits.Set(b.At(f.refs.Ref(row, name[len(name)-1]), location), typecheck.Traits{Fields: b.types.Traits.Of(row).Fields}), nil
	}
	if err := b.step(len(r.Columns)); err != nil {
		return nil, err
	}
	b.names.dependOn(s, r.Columns...)
	columns := shown(r.Columns)
	values := make([]planner.Expr, len(columns))
	for i, column := range columns {
		values[i] = b.Columns.Column(column, location)
	}
	if r.scalar {
		return values[0], nil
	}
	row, err := b.types.Row(values, NamesOf(columns), location)
	if err != nil {
		return nil, err
	}
	traits := rowTraits(columns)
	if !r.nullExtended {
		return b.types.Traits.Set(row, traits), nil
	}
	if present, ok := presenceOf(r, s); ok {
		values = []planner.Expr{b.Columns.Column(present, location)}
	}
	return b.types.Traits.Set(b.At(typecheck.NullWith(row, values...), location), traits), nil
}

// rowExpr binds ROW(...) and (a, b).
func (b *ExprBinder) rowExpr(r *pgquery.RowExpr, c *ExprContext) (planner.Expr, error) {
	var values []planner.Expr
	for _, n := range r.Args {
		e, err := b.Expr(n, c)
		if err != nil {
			return nil, err
		}
		if !syntax.EndsInStar(n) {
			values = append(values, e)
			continue
		}
		for _, field := range fieldsOf(e, "") {
			values = append(values, field.Expr)
		}
	}
	return b.types.Row(values, nil, r.Location)
}

// fieldsOf returns the fields of a struct. Any other value is one column of the given name.
func fieldsOf(e planner.Expr, name string) (fields []Target) {
	dt, ok := e.Type().(*arrow.StructType)
	if !ok {
		return []Target{{e, name}}
	}
	for i, f := range dt.Fields() {
		fields = append(fields, Target{typecheck.Field(e, i), f.Name})
	}
	return fields
}

// indirection binds an expression followed by subscripts and field names.
func (b *ExprBinder) indirection(n *pgquery.A_Indirection, c *ExprContext) (planner.Expr, error) {
	e, err := b.indirectionSteps(n, c)
	if err != nil || e.Type().ID() != arrow.LIST {
		return e, err
	}
	subscripts := 0
	for _, step := range slices.Backward(n.Indirection) {
		index := step.GetAIndices()
		if index.GetIsSlice() {
			return e, nil
		} else if index == nil || index.Uidx.GetAConst().GetSval() != nil { // a field
			break
		}
		subscripts++
	}
	if subscripts > 0 {
		return e, syntax.GateValueForm(b.Reporter, b.LocationOf(e), "a subarray")
	}
	return e, nil
}

// indirectionSteps implements indirection, without a limit on the number of subscripts.
func (b *ExprBinder) indirectionSteps(n *pgquery.A_Indirection, c *ExprContext) (e planner.Expr, err error) {
	if inner := n.Arg.GetAIndirection(); inner != nil {
		e, err = b.indirectionSteps(inner, c)
	} else {
		e, err = b.Expr(n.Arg, c)
	}
	if err != nil {
		return nil, err
	}
	return b.path(e, n.Indirection, c, b.LocationOf(e))
}

// path applies subscripts, slices and field names to e.
func (b *ExprBinder) path(e planner.Expr, steps []*pgquery.Node, c *ExprContext, location int32) (_ planner.Expr, err error) {
	const maxSteps = 256
	if len(steps) > maxSteps {
		return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, location, "the expression has more than %d subscripts and field names", maxSteps)
	}
	bind := func(n *pgquery.Node, _ arrow.DataType) (planner.Expr, error) { return b.Expr(n, c) }
	isElement := false // In PostgreSQL, a further subscript means a dimension.
	for len(steps) > 0 {
		if e, err = b.subscripted(e, steps[0].GetAIndices(), c); err != nil {
			return nil, err
		}
		var p part
		if index := steps[0].GetAIndices(); index != nil && (sqltype.IsText(e.Type()) && (!isElement || b.Follows(semantics.DuckDBFunctions)) || differsInDuckDB(e, index) && (index.IsSlice || !mayBeMap(b.types, e, index)) && b.Follows(semantics.DuckDBFunctions)) {
			p.value, err = b.characters(e, index, c, location)
			steps = steps[1:]
		} else {
			isElement = index != nil && e.Type().ID() == arrow.LIST
			p, steps, err = b.parts.firstPart(e, steps, bind, location)
		}
		if err != nil {
			return nil, err
		}
		e = b.At(p.value, location)
	}
	return e, nil
}

// subscripted returns the value that a step of a path leads into. A definition of release 0.6 counts from 0 in the
// nested arrays of a JSON file, also if its table has been created again and has lists. Later ones count from 1, also if a
// list has been widened to JSON. index is nil for a field.
func (b *ExprBinder) subscripted(e planner.Expr, index *pgquery.A_Indices, c *ExprContext) (planner.Expr, error) {
	isPosition := index != nil && index.Uidx.GetAConst().GetSval() == nil
	if isPosition && b.isFormerList(e, c) {
		return b.types.Shapes.AsFormerList(e)
	}
	if e.Type().ID() == arrow.LIST && b.types.Shapes.Of(e).IsDocument() && !b.FollowsVersion(compat.NestedFileTypes) {
		return b.types.Shapes.Released(e)
	}
	return e, nil
}

// isFormerList reports whether e is JSON that has replaced a list, and that the text uses as one. A table's own expressions
// always do, because they were written for the list and have recorded no version for it.
func (b *ExprBinder) isFormerList(e planner.Expr, c *ExprContext) bool {
	return b.types.Shapes.Of(e).WasList && (c.stored || b.FollowsVersion(compat.NestedFileTypes))
}

// differsInDuckDB reports whether a step into an array may count from the end, or may be part of a slice of several
// dimensions, which DuckDB lacks.
func differsInDuckDB(e planner.Expr, index *pgquery.A_Indices) bool {
	list, ok := e.Type().(*arrow.ListType)
	return ok && !pgtypes.FromZero(list) && (list.Elem().ID() == arrow.LIST || index.IsSlice || index.Uidx.GetAConst().GetIval().GetIval() <= 0)
}

// characters binds a subscript or a slice of a text, or of a list in DuckDB's dialect.
func (b *ExprBinder) characters(text planner.Expr, index *pgquery.A_Indices, c *ExprContext, location int32) (planner.Expr, error) {
	function, bounds := "list_extract", []*pgquery.Node{index.Uidx}
	if index.IsSlice {
		function = "list_slice"
		bounds = []*pgquery.Node{cmp.Or(index.Lidx, pgquery.MakeAConstIntNode(1, location)), cmp.Or(index.Uidx, pgquery.MakeAConstIntNode(-1, location))}
	}
	args, err := b.exprs(bounds, c)
	if err != nil {
		return nil, err
	}
	if text.Type() == pgtypes.Name && !index.IsSlice { // A name is an array of "char" that begins at 0.
		args[0], err = b.types.Aliases.Shift(args[0], 1)
		if err != nil {
			return nil, err
		}
	}
	e, err := b.functions(c).Call(function, append([]planner.Expr{text}, args...), location)
	if err != nil || text.Type().ID() != arrow.LIST {
		return e, err
	}
	if index.IsSlice {
		return b.types.Shapes.Set(e, b.types.Shapes.Of(text)), nil
	}
	return b.types.Shapes.Set(e, b.types.Shapes.Of(text).Part(0)), nil
}
