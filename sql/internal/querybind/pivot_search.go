package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/pivotbind"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// maxPivotValue bounds the bytes of a value that names a column.
const maxPivotValue = 255

// searchedKey gives a key that is bound to e a type whose values can be written as literals.
func (s pivotBinder) searchedKey(key *pivotbind.Key, e planner.Expr, location int32) (planner.Expr, error) {
	if dt := e.Type(); !typecheck.IsUntyped(e) && !arrow.IsNested(dt.ID()) && !coltype.IsJSON(dt) {
		return e, nil
	}
	text := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode("text")}, Typemod: -1, Location: location}
	key.Exprs[0] = &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: key.Exprs[0], TypeName: text, Location: location}}}
	return s.Binder.Types.Convert(e, catalog.Text)
}

// pivotValues searches for the values of a key that is bound to e, and returns their texts in the
// order of their columns.
func (s pivotBinder) pivotValues(clause *pivotbind.Clause, key *pivotbind.Key, e planner.Expr) (values []string, err error) {
	location := clause.Location
	rows := ir.Distinct(&planner.Project{Input: s.From.Node, Exprs: []planner.Expr{e}, Names: []string{"value"}}, 1)
	if key.Query != nil {
		out, err := s.Binder.exprSubquery(key.Query, location)
		if err != nil {
			return nil, err
		}
		if rows = out.Node; len(out.Fields) != 1 {
			return nil, s.Binder.ErrorAt(sqlstate.SyntaxError, location, "the query after IN of PIVOT must return one column, not %d", len(out.Fields))
		}
	}
	text, err := s.Binder.Types.Convert(planner.ColumnOf(rows.Schema(), 0), catalog.Text)
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	err = s.search(&planner.Project{Input: rows, Exprs: []planner.Expr{text}, Names: []string{"value"}}, location, func(value string) error {
		switch {
		case len(value) > maxPivotValue:
			return s.Binder.ErrorAt(sqlstate.NameTooLong, location, "a value of PIVOT has %d bytes, and the name of a column at most %d", len(value), maxPivotValue).
				WithHint("Shorten the key, as in ON left(k, 50).")
		case seen[value]:
		case len(values) == pivotbind.MaxCells:
			return clause.TooWide()
		default:
			values, seen[value] = append(values, value), true
		}
		return nil
	})
	if key.Query == nil {
		sortLabels(values, s.Binder.Types.Orders.Of(e))
	}
	return values, err
}

// search runs a part of the statement while it is bound.
func (s pivotBinder) search(query planner.Node, location int32, emit func(string) error) error {
	refuse := func(where string) error {
		return s.Binder.Unsupported(location, "a PIVOT without a list of values %s", where).WithHint("List the values, as in ON k IN ('a', 'b').")
	}
	cluster := s.Binder.Env.Session.Search
	switch {
	case s.Binder.Resolver.Denied() != nil:
		return s.Binder.Resolver.Denied()
	case s.Binder.Resolver.view != nil:
		return refuse("in a " + s.Binder.Resolver.view.kind())
	case cluster == nil || s.Binder.Substitute == nil:
		return refuse("without a cluster")
	case decorrelate.Correlated(query) || readsOuterRecursion(query):
		return refuse("that reads an enclosing query")
	}
	query = s.Binder.Build.WithOwnCTEs(query)
	if planner.NeedsSession(query) || readsStep(query) {
		return refuse("over changed rows, locked rows or a sequence function")
	}
	s.Binder.History.Present = &planner.Literal{Value: cluster.Now().UnixMicro(), DataType: catalog.TimestampTZ}
	query, err := s.Binder.Substitute(query, NewClock(s.Binder.Env.Session.TransactionTime, s.Binder.History.Present), func(p *planner.Param) (*planner.Literal, error) {
		if value := cluster.Argument(p.Ordinal); value != nil {
			return value, nil
		}
		return nil, s.Binder.ErrorAt(sqlstate.UndefinedColumn, location, "the columns of PIVOT depend on parameter $%d, which has no value yet", p.Ordinal).
			WithHint("List the values, as in ON k IN ('a', 'b'), or write the parameter's value into the text.")
	})
	if err != nil {
		return err
	}
	return cluster.Search(s.Binder.Ctx, query, emit)
}

// pivotCheck returns a condition on the groups that raises an error if any row meets one of the conditions in missed.
// The source is read again after the search for the values, and a row with a new value would belong to no column.
// among, unless it is nil, is a condition that such a row must meet too.
func (s pivotBinder) pivotCheck(missed []*pgquery.Node, among planner.Expr, location int32) (planner.Expr, error) {
	if len(missed) == 0 {
		return nil, nil
	}
	count := &pgquery.FuncCall{Funcname: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode("count")}, AggStar: true, Location: location,
		AggFilter: pgquery.MakeBoolExprNode(pgquery.BoolExprType_OR_EXPR, missed, location)}
	c := *s.Context
	c.boundFilter = among
	rows, err := s.Binder.Scalar.funcCall(count, &c)
	if err != nil {
		return nil, err
	}
	if rows, err = s.Binder.Types.CallInternal("pivot complete", []planner.Expr{rows}, location); err != nil {
		return nil, err
	}
	return ir.CompareInt("=", rows, 0), nil
}
