package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// frame is the boundary between a subquery that is being bound and its outer query. The outer columns that the subquery
// reads become its arguments.
type frame struct {
	outer   *frame // of the query around
	context *ExprContext
	refs    decorrelate.OuterRefs
	// calledOnce is a volatile PL/pgSQL function that the subquery calls at the location calledAt, or nil.
	calledOnce *catalog.Object
	calledAt   int32
}

// mark returns a function that removes the outer references which are added after this call to f and its outer frames.
// f may be nil.
func (f *frame) mark() (rewind func()) {
	if f == nil {
		return func() {}
	}
	refs, outer := f.refs, f.outer.mark()
	return func() {
		f.refs = refs
		outer()
	}
}

// argument passes a value from the top level of a function's body down to the subquery of f, which may be nil.
func (f *frame) argument(value planner.Expr, name string) planner.Expr {
	if f == nil {
		return value
	}
	return f.refs.Argument(f.outer.argument(value, name), name)
}

// nested runs bind for a query that may refer to the columns visible in c. It also
// returns the outer references that the query made.
func (b *ColumnResolver) nested(c *ExprContext, bind func() (*Output, error)) (*Output, *decorrelate.OuterRefs, error) {
	f := &frame{outer: b.frame, context: c}
	f.refs.Nullable = b.mayBeNulled(c.Scope)
	b.frame = f
	out, err := bind()
	b.frame = f.outer
	if err == nil {
		err = f.checkCalledOnce(b.Reporter, out)
	}
	return out, &f.refs, err
}

// outerColumn looks in the outer queries for a name that the innermost query lacks. known reports whether one of them
// has the name.
func (b *ColumnResolver) outerColumn(ref *pgquery.ColumnRef) (e planner.Expr, known bool, err error) {
	f := b.frame
	if f == nil || f.context == nil {
		return nil, false, nil
	}
	b.frame = f.outer
	found, err := b.columnRef(ref, f.context.Scope)
	b.frame = f
	if err != nil {
		code := sqlstate.CodeOf(err)
		return nil, code == sqlstate.AmbiguousColumn, err
	}
	if f.context.noColumns != "" {
		return nil, true, b.ErrorAt(sqlstate.InvalidColumnReference, ref.Location, "%s must not refer to columns", f.context.noColumns)
	}
	name := syntax.Strings(ref.Fields)
	return b.types.Traits.Set(b.At(f.refs.Ref(found, name[len(name)-1]), ref.Location), b.types.Traits.Of(found)), true, nil
}

// inOwningQuery binds an aggregate or GROUPING in the innermost query whose columns its operands read. A subquery
// refers to an aggregate of an outer query in the same way as to a column. bind runs for each query that is tried, and
// result runs for the owner.
func (b *ColumnResolver) inOwningQuery(name string, location int32, c *ExprContext,
	bind func(*ExprContext) (operands []planner.Expr, err error), result func(*aggregates) (planner.Expr, error),
) (planner.Expr, error) {
	around := b.frame
	rewind := around.mark()
	operands, err := bind(c)
	if err != nil && (around != nil || c.aggregates != nil) {
		return nil, err
	}
	var value planner.Expr
	switch {
	case around != nil && decorrelate.OnlyOuter(operands):
		rewind() // the subquery reads the result instead of the columns
		b.frame = around.outer
		if value, err = b.inOwningQuery(name, location, around.context, bind, result); err == nil {
			value = around.refs.Ref(value, name)
		}
		b.frame = around
	case c.aggregates != nil:
		value, err = result(c.aggregates)
	case name == "grouping":
		err = b.ErrorAt(sqlstate.GroupingError, location, "GROUPING is not allowed in %s", c.Clause)
	default:
		err = b.ErrorAt(sqlstate.GroupingError, location, "aggregate functions are not allowed in %s", c.Clause)
	}
	if err != nil {
		return nil, err
	}
	return b.At(value, location), nil
}
