package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// duckDBSeries binds DuckDB's generate_series, which starts at 0 by default, and is a list outside FROM.
func duckDBSeries(b *ExprBinder, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	args, err := b.exprs(f.Args, c)
	if err = cmp.Or(b.OnlyFields(f, "funcname", "args"), err); err != nil {
		return nil, err
	}
	if len(args) == 1 {
		args = []planner.Expr{typecheck.IntegerLiteral(0), args[0]}
	}
	set, err := b.functions(c).Series(args, f.Location)
	if err != nil {
		return nil, err
	}
	if f == c.entry {
		return set, b.checkSetAllowed(c, f.Location)
	}
	return duckbind.At(b.Reporter, b.types, f.Location).Series(args, set)
}

// jsonMember binds a name such as doc.a.b, whose first parts are a JSON column or a map. It returns nil for other names.
func jsonMember(b *ExprBinder, ref *pgquery.ColumnRef, c *ExprContext) planner.Expr {
	if !b.Semantics.Has(semantics.DuckDBExpressions) {
		return nil
	}
	for n := len(ref.Fields) - 1; n > 0; n-- {
		column, err := b.Columns.columnRef(&pgquery.ColumnRef{Fields: ref.Fields[:n], Location: ref.Location}, c.Scope)
		if err != nil || column.Type() != catalog.JSON && !b.types.Shapes.IsMap(column) {
			continue
		}
		if member, err := b.path(column, ref.Fields[n:], c, ref.Location); err == nil {
			return member
		}
	}
	return nil
}

// jsonStep reads a member or an element of a JSON document, or a value of a map. It returns nil if the step is none of DuckDB's.
func jsonStep(b *partBinder, doc planner.Expr, step *pgquery.Node, bind valueBinder, location int32) (key planner.Expr, err error) {
	name, index := step.GetString_().GetSval(), step.GetAIndices()
	isMember := name != "" && !syntax.DefinesExpressions(b.Reporter) // A table stores its expressions with folded names.
	if doc.Type() != catalog.JSON && !mayBeMap(b.types, doc, index) || !isMember && (index == nil || index.IsSlice) || !b.FollowsDuckDB() {
		return nil, nil
	}
	if !isMember {
		if key, err = bind(index.Uidx, catalog.Text); err != nil {
			return nil, err
		}
	} else if written := b.Statement().Spellings(name, location); len(written) > 1 {
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, location, "the statement spells the JSON member %q in several ways", name).
			WithHint("Put the name in double quotes.")
	} else {
		key = typecheck.UntypedString(append(written, name)[0])
	}
	return duckbind.At(b.Reporter, b.types, location).Call("list_extract", []planner.Expr{doc, key})
}

// mayBeMap reports whether a step into a value may be the key of a map. index is nil for a name.
func mayBeMap(types *typecheck.Checker, e planner.Expr, index *pgquery.A_Indices) bool {
	return types.Shapes.IsMap(e) || arrowtype.IsEntries(e.Type()) && index.GetUidx().GetAConst().GetSval() != nil
}

// readsEntry reports whether some steps are m[i].key or m[i].value, where the values of the map have no fields.
func readsEntry(m planner.Expr, steps []*pgquery.Node) bool {
	if len(steps) < 2 || steps[0].GetAIndices() == nil || !arrowtype.IsEntries(m.Type()) {
		return false
	}
	field, value := steps[1].GetString_().GetSval(), coltype.Parts(coltype.Parts(m.Type())[0])[1]
	return (field == "key" || field == "value") && !coltype.IsNested(value) && !coltype.IsJSON(value)
}

// duckDBSyntax returns the node for a function of DuckDB that is another name of some syntax, or nil.
func duckDBSyntax(b *ExprBinder, name string, f *pgquery.FuncCall) (n *pgquery.Node) {
	clock := func(op pgquery.SQLValueFunctionOp) *pgquery.Node {
		return &pgquery.Node{Node: &pgquery.Node_SqlvalueFunction{SqlvalueFunction: &pgquery.SQLValueFunction{Op: op, Typmod: -1, Location: f.Location}}}
	}
	switch {
	case name == "grouping_id" && len(f.Args) > 0:
		n = &pgquery.Node{Node: &pgquery.Node_GroupingFunc{GroupingFunc: &pgquery.GroupingFunc{Args: f.Args, Location: f.Location}}}
	case name == "get_current_timestamp" && len(f.Args) == 0:
		n = clock(pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP)
	case name == "current_localtimestamp" && len(f.Args) == 0:
		n = clock(pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP)
	}
	if n == nil || b.OnlyFields(f, "funcname", "args") != nil || !b.FollowsDuckDB() {
		return nil
	}
	b.NoteNewForm()
	return n
}

// withoutFloats casts the floats of a recursive term to decimals where the first term has exact numbers. DuckDB converts
// them too, and a very small product of decimals is a float.
func withoutFloats(b *WithBinder, term *Output, first []arrow.Field) *Output {
	p, changed := &planner.Project{Input: term.Node}, false
	for i, f := range term.Fields {
		e, dt := planner.Expr(ir.Column(i, f)), first[i].Type
		if sqltype.IsFloat(f.Type) && sqltype.IsNumber(dt) && !sqltype.IsFloat(dt) && b.FollowsDuckDB() {
			if sqltype.IsInteger(dt) {
				dt = typecheck.TextNumber
			}
			e, changed = typecheck.CastIfNeeded(e, dt), true
		}
		p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, f.Name)
	}
	if !changed {
		return term
	}
	return &Output{Node: p, Fields: p.Schema().Fields()}
}
