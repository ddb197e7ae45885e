package viewdelta

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// result collects the actions of a plan.
type result struct {
	plan     *plan
	fields   []arrow.Field
	branches []planner.Node
}

func newResult(p *plan) *result {
	all := append([]catalog.Column{
		ActionColumn: {Name: "action", Type: catalog.Integer},
		TabletColumn: {Name: planner.TabletName, Type: catalog.BigInt},
		RowIDColumn:  {Name: planner.RowIDName, Type: catalog.BigInt},
	}, p.in.View.Columns...)
	if p.view != nil {
		all = slices.Concat(all, p.in.State.Columns[:1], p.view.state)
	}
	r := &result{plan: p}
	for _, c := range all {
		r.fields = append(r.fields, arrow.Field{Name: c.Name, Type: c.Type, Nullable: true})
	}
	return r
}

func (r *result) node() planner.Node {
	if r.branches == nil {
		return &planner.Values{Fields: arrow.NewSchema(r.fields, nil)}
	}
	return union(r.branches...)
}

// add adds an action for each row. Its values start at column first.
func (r *result) add(rows planner.Node, action planner.Expr, first int, values []planner.Expr) *planner.Project {
	branch := &planner.Project{Input: rows, Exprs: nulls(r.fields)}
	branch.Exprs[ActionColumn] = action
	copy(branch.Exprs[first:], values)
	for _, f := range r.fields {
		branch.Names = append(branch.Names, f.Name)
	}
	r.branches = append(r.branches, branch)
	return branch
}

// delete deletes rows whose last columns are their tablet and row id.
func (r *result) delete(action int, rows planner.Node) {
	r.add(rows, integer(action), TabletColumn, columns(rows)[width(rows)-2:])
}

func (r *result) insert(rows planner.Node) {
	r.add(rows, integer(InsertIntoView), FirstValue, columns(rows))
}

func (r *result) insertState(s *stage, rows planner.Node) {
	stageColumn := FirstValue + len(r.plan.in.View.Columns)
	r.add(rows, integer(InsertIntoState), stageColumn+1+s.first, columns(rows)).Exprs[stageColumn] = integer(s.number)
}

func (r *result) viewRows() planner.Node {
	return openStoredRows(r.plan.in.View)
}

// replace makes rows the content of the view.
func (r *result) replace(rows planner.Node) {
	stored := firstColumns(r.viewRows(), width(rows))
	r.apply(difference(rows, stored), planner.OutputFields(stored))
}

// apply changes the view by a delta. stored says which columns of the view's present rows may be NULL.
func (r *result) apply(delta planner.Node, stored []arrow.Field) {
	totals := r.plan.once(consolidate(OpenRows(r.plan.in.View, delta, 1)))
	all := columns(totals)
	total := all[len(all)-1]
	r.insert(repeat(filter(totals, positive(total)), all[:len(stored)], total))
	r.deleteCopies(filter(totals, compare("<", total, bigint(0))), stored)
}

// deleteCopies deletes, for each consolidated row of weight -n, n rows of the view that are identical to it.
func (r *result) deleteCopies(totals planner.Node, stored []arrow.Field) {
	values := columns(&planner.Values{Fields: arrow.NewSchema(stored, nil)})
	equal := byGroups(totals, values).lookUp(func(by restriction) planner.Node { return by.apply(r.viewRows()) })
	own := columns(equal)
	values, ids := own[:len(stored)], own[len(stored):]
	join := &planner.Join{Kind: planner.LeftJoin, Left: totals, Right: project(equal, values, variants(values), ids)}
	keys := width(totals) - 1
	for i := range keys {
		join.On = append(join.On, planner.JoinKey{Left: i, Right: i, NullSafe: true})
	}
	// The view may have more copies of a row than are to go, so they are numbered. A row with no copy survives the left join
	// with a NULL for its id, and becomes a Mismatch.
	end := width(join)
	numbered := &planner.Window{Input: join, PartitionBy: span(0, keys), Calls: []planner.WindowCall{
		{Func: planner.RowNumber, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "copy"},
		{Func: planner.WindowFunc(planner.Count), Args: []int{end - 1}, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "copies"},
	}}
	all := columns(numbered)
	wanted, number, found := negated(all[keys]), all[end], all[end+1]
	action := ifElse(compare("<", found, wanted), integer(Mismatch), integer(DeleteFromView))
	r.add(filter(numbered, compare("<=", number, wanted)), action, TabletColumn, all[end-2:end])
}
