package querybind

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/internal/inline"
)

// Rebind binds a stored query to the current types of its sources, and updates its Objects. The query is the body of
// function, or else belongs to relation. For a relation's query, Rebind returns the result columns.
func Rebind(b *Binder, query *catalog.View, relation *catalog.Table, function *catalog.Object) (columns []catalog.Column, err error) {
	if function.IsRoutine() { // Its statements are bound when they run.
		return nil, nil
	}
	scope := &ViewScope{Sources: query.Sources, Lakes: query.Lakes, rebinding: true}
	scope.Objects = slices.DeleteFunc(slices.Clone(query.Objects), func(use catalog.ObjectUse) bool {
		lexer := sqllex.New(query.Query[use.Offset:])
		return lexer.Next().Kind == sqllex.String
	})
	defer func() { query.Objects = scope.Objects }()
	if function != nil {
		scope.call = trialCall(function)
		_, err := b.Scalar.inliner.rows(scope, -1)
		return nil, err
	}
	scope.View = new(*relation)
	scope.View.View = query
	out, err := storedViewQuery(b, scope)
	if err != nil {
		return nil, err
	}
	columns = ViewColumns(b, out, nil)
	DeclareNumbers(b, columns, out, query.NumericRules)
	return columns, nil
}

// trialCall returns a call whose arguments are parameters.
func trialCall(o *catalog.Object) *inline.Call {
	call := &inline.Call{Object: o}
	for i, p := range o.Function.Params {
		call.Args = append(call.Args, &planner.Param{Ordinal: i + 1, DataType: p.Type})
	}
	return call
}
