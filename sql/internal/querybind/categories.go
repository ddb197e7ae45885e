package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// computingFunctions are those of valueArguments whose result is a new value.
var computingFunctions = strings.Fields("abs round trunc trim_scale sum list_sum mod gcd lcm generate_series approx_quantile")

// sortingFunctions compare the elements of their first argument.
var sortingFunctions = strings.Fields("list_sort array_sort list_reverse_sort array_reverse_sort list_min list_max")

// categories returns those of e, to which n is bound. Only an expression that returns one of its operands keeps them.
// It must run before derive, which may overwrite the traits of an operand.
func (r traitRules) categories(orders *typecheck.Orders, n *pgquery.Node, e planner.Expr) catalog.Categories {
	if r.hasOwnTraits(n) {
		return orders.Of(e)
	}
	if !slices.ContainsFunc(r.operands, func(o operand) bool { return orders.Of(o.expr) != "" }) {
		return ""
	}
	sources := r.returnedOperands(n, e)
	result, _ := coltype.Leaf(e.Type())
	for _, source := range sources {
		if leaf, _ := coltype.Leaf(source.Type()); orders.Of(source) != "" && !arrow.TypeEqual(leaf, result) {
			return ""
		}
	}
	return orders.Shared(sources...)
}

// hasOwnTraits reports whether the binder of an expression has passed on the traits of what it reads.
func (r traitRules) hasOwnTraits(n *pgquery.Node) bool {
	switch n.Node.(type) {
	case *pgquery.Node_ColumnRef, *pgquery.Node_ParamRef, *pgquery.Node_AIndirection, *pgquery.Node_SubLink, *pgquery.Node_MultiAssignRef:
		return true
	}
	return len(r.operands) == 0 // COLUMNS
}

// returnedOperands returns the operands from which an expression takes its result e.
func (r traitRules) returnedOperands(n *pgquery.Node, e planner.Expr) (sources []planner.Expr) {
	switch x := n.Node.(type) {
	case *pgquery.Node_CoalesceExpr, *pgquery.Node_MinMaxExpr, *pgquery.Node_AArrayExpr:
		sources = r.all()
	case *pgquery.Node_CaseExpr:
		sources = r.caseValues(x.CaseExpr)
	case *pgquery.Node_AExpr:
		if x.AExpr.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF {
			sources = r.find(x.AExpr.Lexpr)
		}
	case *pgquery.Node_FuncCall:
		sources = r.returnedArguments(x.FuncCall, e)
	}
	return sources
}

// returnedArguments returns the arguments from which a call takes its result e.
func (r traitRules) returnedArguments(f *pgquery.FuncCall, e planner.Expr) (args []planner.Expr) {
	if last := r.operands[len(r.operands)-1]; last.expr == e && last.node.GetFuncCall() != nil { // a short form
		return []planner.Expr{e}
	}
	name := lastName(f.Funcname)
	positions, passes := valueArguments[name]
	switch {
	case name == "median" && (sqltype.IsText(e.Type()) || e.Type() == catalog.JSON):
	case !passes || slices.Contains(computingFunctions, name):
		return nil
	case f.AggWithinGroup:
		return r.find(f.AggOrder[0].GetSortBy().Node)
	}
	nodes := f.Args
	if len(f.Funcname) > 1 && len(r.operands) > 1 && r.operands[0].node == r.operands[1].node { // x.f()
		nodes = append([]*pgquery.Node{r.operands[0].node}, nodes...)
	}
	for i, n := range nodes {
		if positions == nil || slices.Contains(positions, i) {
			args = append(args, r.find(n)...)
		}
	}
	return args
}

// sortByCategories replaces each sort key that has categories by a hidden target.
func sortByCategories(s *Selection) error {
	for i, categories := range s.categories {
		if categories == "" {
			continue
		}
		at := s.keys[i].Column
		if planner.IsVolatile(s.Targets[at].Expr) { // The key must see the value that the row has.
			s.project()
			schema := s.Node.Schema()
			for k := range s.Targets {
				s.Targets[k].Expr = planner.ColumnOf(schema, k)
			}
		}
		key, err := s.Binder.Types.Orders.Key(s.Targets[at].Expr, categories)
		if err != nil {
			return err
		}
		if key == s.Targets[at].Expr {
			continue
		}
		if on := slices.Index(s.on, at); on >= 0 {
			s.on[on] = len(s.Targets)
		}
		s.keys[i].Column, s.Targets = len(s.Targets), append(s.Targets, Target{key, "category"})
	}
	return nil
}

// useCategoryKeys makes the entries of an ORDER BY in an aggregate or a window follow their categories.
func useCategoryKeys(orders *typecheck.Orders, entries []aggregateOrder) (err error) {
	for i := 0; i < len(entries) && err == nil; i++ {
		entries[i].expr, err = orders.Key(entries[i].expr, entries[i].categories)
	}
	return err
}

// comparedArguments has the aggregates that choose rows by the order of an argument, with its position.
var comparedArguments = map[string]int{"min": 0, "max": 0, "mode": 0, "median": 0, "quantile_disc": 0, "percentile_disc": 0, "arg_min": 1, "arg_max": 1}

// comparesVariant reports whether the next argument of a call is a variant for which compareByCategories will give it keys.
func (c *aggregateCall) comparesVariant(orders *typecheck.Orders, next planner.Expr) bool {
	at, compares := comparedArguments[strings.TrimSuffix(c.fn.Name, aggregate.TopSuffix)]
	return compares && at == len(c.args) && next.Type() == catalog.JSON && orders.Of(next) == typecheck.ByValue
}

// compareByCategories gives a call keys for the values that it compares. written are its arguments before their
// conversion.
func (c *aggregateCall) compareByCategories(orders *typecheck.Orders, written []planner.Expr) (err error) {
	switch name := strings.TrimSuffix(c.fn.Name, aggregate.TopSuffix); name {
	case "arg_min", "arg_max":
		c.args[1], err = orders.Key(c.args[1], orders.Of(written[1]))
		if err != nil {
			return err
		}
	case "min", "max", "mode", "median", "quantile_disc", "percentile_disc":
		value := c.args[0]
		if name == "median" && !sqltype.IsText(value.Type()) && value.Type() != catalog.JSON { // It interpolates.
			return nil
		}
		categories := orders.Of(written[0])
		c.args[0], err = orders.Key(value, categories)
		if err != nil || c.args[0] == value {
			return err
		}
		_, dims := coltype.Leaf(c.dt)
		c.keysOf, c.keysBy, c.dt = value.Type(), categories, coltype.ArrayOf(catalog.Text, dims)
		for i, o := range c.order {
			if o.expr == value {
				c.order[i].expr = c.args[0]
			}
		}
		return nil
	}
	if c.fn.Sorted || c.fn.OrderedSet { // These compute with the values in their own order.
		return nil
	}
	return useCategoryKeys(orders, c.order)
}

// value returns the value of a call, which may be nil, from the result of its function.
func (c *aggregateCall) value(orders *typecheck.Orders, result planner.Expr) (planner.Expr, error) {
	if c == nil || c.keysOf == nil {
		return result, nil
	}
	return orders.Value(result, c.keysBy, c.keysOf)
}

// sortLabels sorts texts by their categories, and the others after them by their bytes.
func sortLabels(texts []string, categories catalog.Categories) {
	slices.Sort(texts)
	if categories == typecheck.ByValue {
		return
	}
	labels, ranks := categories.Labels(), map[string]int{}
	for i, label := range labels {
		ranks[label] = i - len(labels)
	}
	slices.SortStableFunc(texts, func(a, b string) int { return ranks[a] - ranks[b] })
}

// Categories returns those of an output column that is no array.
func (o *Output) Categories(column int) catalog.Categories {
	if arrow.IsNested(o.Fields[column].Type.ID()) || o.Traits(column).Order == typecheck.ByValue {
		return ""
	}
	return o.Traits(column).Order
}
