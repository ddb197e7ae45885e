package querybind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
)

// tableCall returns the only call of a FROM entry, if it may be that of a SQL function which returns
// a set or names its results.
func (b *Binder) tableCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	pair := r.Functions[0].GetList().GetItems()
	f := pair[0].GetFuncCall()
	if f == nil || len(r.Functions) > 1 || len(r.Coldeflist) > 0 || pair[1].GetList() != nil {
		return nil
	}
	found, _ := b.Scalar.names.FindObjects(privilege.Function, syntax.Strings(f.Funcname), f.Location) // resolveCall reports an error
	if !slices.ContainsFunc(found, func(o *catalog.Object) bool {
		return !o.IsRoutine() && (o.Function.Set || o.Function.Results[0].Name != "")
	}) {
		return nil
	}
	return f
}

// tableFunction binds a tableCall as a subquery. It returns nil for another entry.
func (b *Binder) tableFunction(r *pgquery.RangeFunction) (*Source, error) {
	f, c := b.tableCall(r), &ExprContext{Scope: &Scope{}, Clause: "the arguments of a function in FROM", Subqueries: true}
	if f == nil {
		return nil, nil
	}
	call, err := b.Scalar.inliner.resolveCall(f, c)
	if call == nil || err != nil || call.IsRoutine() {
		return nil, err
	}
	defer b.Resolver.enterCall(f, call, readsRow(call))()
	node, err := b.Scalar.inliner.table(*call, c, f.Location)
	if err == nil && r.Ordinality {
		node, err = b.Build.WithOrdinality(node)
	}
	if err != nil {
		return nil, err
	}
	results, fields := call.Function.Results, node.Schema().Fields()
	rel := &Relation{Alias: syntax.Strings(f.Funcname)[len(f.Funcname)-1], Location: f.Location, scalar: len(fields) == 1}
	if call.IsMacro() && call.Function.Set {
		results, rel.scalar = nil, false
	}
	for i := range results {
		fields[i].Name = cmp.Or(results[i].Name, r.Alias.GetAliasname(), rel.Alias)
	}
	return b.Resolver.subquery(&Output{Node: node, Fields: fields}, rel, r.Alias)
}

// table inlines a call into FROM. The arguments that cannot be copied become one row, to which the
// body is joined laterally.
func (b *inliner) table(call inline.Call, c *ExprContext, location int32) (_ planner.Node, err error) {
	row := &planner.Project{Input: ir.OneRow()}
	compute := func(e planner.Expr) (planner.Expr, error) {
		row.Input, e, err = b.Decorrelator.Attach(row.Input, e)
		if err != nil {
			return nil, err
		}
		row.Exprs, row.Names = append(row.Exprs, e), append(row.Names, "argument")
		return &planner.Column{Index: len(row.Exprs) - 1, Name: "argument", DataType: e.Type(), Null: e.Nullable()}, nil
	}
	if !call.Function.Set {
		e, err := b.value(call, c, location)
		if err == nil {
			e, err = b.Types.DefaultToText(e)
		}
		if err == nil {
			e, err = compute(e)
		}
		if err != nil || len(call.Function.Results) == 1 {
			return row, err
		}
		fields := &planner.Project{Input: row}
		for _, field := range fieldsOf(e, "") {
			fields.Exprs, fields.Names = append(fields.Exprs, field.Expr), append(fields.Names, field.Name)
		}
		return fields, nil
	}
	var outer decorrelate.OuterRefs
	for i, a := range call.Args {
		if call.Function.Definer {
			if a, err = b.Build.Fold(a); err != nil {
				return nil, err
			}
			call.Args[i] = a
		}
		if !b.copyableInFrom(&call, a) {
			if a, err = compute(a); err != nil {
				return nil, err
			}
			call.Args[i] = outer.NewRef(a, "argument")
		}
	}
	node, err := b.rows(b.callScope(call), location)
	if err == nil && call.Function.Definer {
		node = barrierOver(b.Binder, node)
	}
	switch {
	case err != nil:
		return nil, err
	case readsRow(&call) && b.Decorrelator.Volatile(node):
		return nil, b.volatileForEachRow(call, location)
	case row.Exprs == nil:
		return node, nil
	}
	width := ir.Width(node)
	node, keys, err := b.Build.OrderOf(node, true).Keyed(node)
	if err != nil {
		return nil, err
	}
	if node, err = b.Decorrelator.Lateral(planner.InnerJoin, row, node, ir.Width(node), &outer, nil); err != nil {
		return nil, err
	}
	results := ir.Identity(node)
	results.Exprs, results.Names = results.Exprs[len(row.Exprs):], results.Names[len(row.Exprs):]
	if node = results; keys != nil {
		node = &planner.Sort{Input: node, Keys: keys, Limit: -1}
	}
	return ir.FirstColumns(node, width), nil
}
