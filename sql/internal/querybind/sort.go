package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
)

// orderBy binds ORDER BY: each entry is an output column's number, its name, or
// an expression, which becomes a hidden output column unless it is shown.
func (s *Selection) orderBy() error {
	for _, n := range s.Stmt.SortClause {
		by := n.GetSortBy()
		key, err := s.Binder.Scalar.aggregates.sortKey(by)
		if err != nil {
			return err
		}
		if s.isAll(by.Node) {
			s.orderByAll(key)
			continue
		}
		err = columnsBinder{s}.eachSortKey(by.Node, func() (err error) {
			var categories catalog.Categories
			key.Column, categories, err = s.sortColumn(by.Node)
			s.keys, s.categories = append(s.keys, key), append(s.categories, categories)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sortColumn returns the target to sort by, and the categories that apply. A cast may have removed those of the target.
func (s *Selection) sortColumn(n *pgquery.Node) (int, catalog.Categories, error) {
	if c := n.GetAConst(); c != nil {
		if _, err := s.ordinal(c, "ORDER BY"); err != nil {
			return 0, "", err
		}
		i := int(c.GetIval().Ival) - 1
		return i, s.ordering(i), nil
	}
	if syntax.ValueKeyword(n) != "" {
		n = s.Binder.Scalar.keywordAsName(n, targetNames(s.Targets[:s.visible]))
	}
	if name, ref := plainName(n); ref != nil {
		i, err := s.outputNamed(name, ref.Location)
		if err != nil {
			return 0, "", err
		}
		if i >= 0 {
			return i, s.ordering(i), nil
		}
	}
	n, err := s.Binder.Scalar.collatedKey(n)
	if err != nil {
		return 0, "", err
	}
	e, err := s.Binder.Scalar.Expr(n, s.Context)
	if err != nil {
		return 0, "", err
	}
	if e, err = s.Binder.Types.DefaultToText(e); err != nil {
		return 0, "", err
	}
	categories := s.Binder.Types.Orders.Of(e)
	for i, t := range s.Targets {
		if s.sameOutput(t.Expr, e) {
			return i, categories, nil
		}
	}
	s.Targets = append(s.Targets, Target{e, syntax.ColumnName(n)})
	return len(s.Targets) - 1, categories, nil
}

// ordering returns the categories by which an output column sorts.
func (s *Selection) ordering(column int) catalog.Categories {
	return s.traits[column].Ordering(s.Targets[column].Expr.Type())
}

func targetNames(targets []Target) []string {
	names := make([]string, len(targets))
	for i, t := range targets {
		names[i] = t.Name
	}
	return names
}

// inputOrder adds the sort keys of an order to the rows of the SELECT as columns, and returns those keys.
func (s *Selection) inputOrder(order *ir.Order) (entries []aggregateOrder, err error) {
	var keys []planner.SortKey
	s.Node, keys, err = order.Keyed(s.Node)
	if err != nil {
		return nil, err
	}
	schema := s.Node.Schema()
	for _, k := range keys {
		entries = append(entries, aggregateOrder{expr: planner.ColumnOf(schema, k.Column), key: planner.SortKey{Descending: k.Descending, NullsFirst: k.NullsFirst}})
	}
	return entries, nil
}

// NeedsSession reports whether evaluating e requires the client's session.
func NeedsSession(e planner.Expr) bool {
	return planner.NeedsSession(&planner.Values{Rows: [][]planner.Expr{{e}}})
}

// sortRows sorts the output of a select list. Sequence functions that are no sort keys are
// evaluated after the sort, so that nextval numbers the rows in their order.
func sortRows(input planner.Node, keys []planner.SortKey) planner.Node {
	list, ok := input.(*planner.Project)
	if !ok || !slices.ContainsFunc(list.Exprs, NeedsSession) {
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

// effectsAfterLimit moves a select list that has an effect above its LIMIT. It would otherwise run for a whole batch.
func effectsAfterLimit(n planner.Node) planner.Node {
	limit, ok := n.(*planner.Limit)
	if !ok {
		return n
	}
	list, ok := limit.Input.(*planner.Project)
	if !ok || !slices.ContainsFunc(list.Exprs, planner.HasEffect) {
		return n
	}
	limit.Input = list.Input // The Limit keeps its identity, by which its parameters are found.
	return &planner.Project{Input: limit, Exprs: list.Exprs, Names: list.Names}
}

// sortableField replaces a sort key that is a field of extract by an equivalent key that is also defined for infinite
// values.
func sortableField(key planner.Expr) planner.Expr {
	field := key
	if cast, ok := key.(*planner.Cast); ok && arrow.TypeEqual(cast.DataType, sqltype.IntegerDecimal(catalog.Integer)) && sqltype.IsInteger(cast.Arg.Type()) {
		field = cast.Arg // as under PostgreSQL's numeric rules
	}
	call, ok := field.(*planner.Call)
	switch {
	case !ok || !eval.ExtractsGrowingField(call):
		return key
	case call.Func == "extract_fraction" && call.Args[1].Type().ID() != arrow.INTERVAL_MONTH_DAY_NANO:
		return call.Args[1] // The operand sorts in the same order as its epoch.
	}
	return &planner.Call{Func: "date_part", Args: call.Args, DataType: catalog.Double, Null: true}
}
