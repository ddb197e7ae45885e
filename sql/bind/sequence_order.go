package bind

import (
	"slices"

	"skein/planner"
)

func needsSession(e planner.Expr) bool {
	return planner.NeedsSession(&planner.Values{Rows: [][]planner.Expr{{e}}})
}

// sortRows sorts the output of a select list. Sequence functions that are no sort keys are
// evaluated after the sort, so that nextval numbers the rows in their order.
func sortRows(input planner.Node, keys []planner.SortKey) planner.Node {
	list, ok := input.(*planner.Project)
	if !ok || !slices.ContainsFunc(list.Exprs, needsSession) {
		return &planner.Sort{Input: input, Keys: keys, Limit: -1}
	}
	before, schema := &planner.Project{Input: list.Input}, list.Input.Schema()
	for i, f := range schema.Fields() {
		before.Exprs, before.Names = append(before.Exprs, planner.ColumnOf(schema, i)), append(before.Names, f.Name)
	}
	sort := &planner.Sort{Input: before, Limit: -1}
	after := &planner.Project{Input: sort, Exprs: slices.Clone(list.Exprs), Names: list.Names}
	for i, key := range keys {
		if slices.ContainsFunc(keys[:i], func(k planner.SortKey) bool { return k.Column == key.Column }) {
			continue
		}
		e, name, at := list.Exprs[key.Column], list.Names[key.Column], len(before.Exprs)
		before.Exprs, before.Names = append(before.Exprs, e), append(before.Names, name)
		after.Exprs[key.Column] = &planner.Column{Index: at, Name: name, DataType: e.Type(), Null: e.Nullable()}
		key.Column = at
		sort.Keys = append(sort.Keys, key)
	}
	return after
}
