package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
)

const positionalHint = "Number the rows of both sides with row_number() OVER (ORDER BY ...), and join on that."

// positionalJoin pairs the rows of two entries by their positions, as a full join on row_number() OVER ().
func positionalJoin(b *Binder, left *Source, entry *pgquery.Node) (*Source, error) {
	location := fromLocation(entry)
	right, err := b.FromItem(entry)
	if err != nil {
		return nil, err
	}
	if obstacle := obstacleToPositions(b, left, right); obstacle != "" {
		return nil, b.Unsupported(location, "POSITIONAL JOIN %s", obstacle).WithHint(positionalHint)
	}
	left, right = markPresence(b, planner.FullJoin, left, right)
	l, err := numberedRows(b, left)
	if err != nil {
		return nil, err
	}
	r, err := numberedRows(b, right)
	if err != nil {
		return nil, err
	}
	scope, err := b.Joins.Joined(left.Scope, right.Scope, left.Width+1)
	if err != nil {
		return nil, err
	}
	leftAt, rightAt := left.Width, left.Width+1+right.Width // of the positions in the result
	same, err := b.Build.Predicate("=", location, false, planner.ColumnOf(l.Schema(), leftAt), ir.Column(rightAt, r.Schema().Field(right.Width)))
	if err != nil {
		return nil, err
	}
	// Only the shorter side has NULLs, and they sort last.
	keys := []planner.SortKey{{Column: leftAt}, {Column: rightAt}}
	rows := &planner.Sort{Input: b.Build.Join(planner.FullJoin, l, r, []planner.Expr{same}), Keys: keys, Limit: -1}
	return &Source{rows, scope.nullExtendedBy(planner.FullJoin, left.Width+1), rightAt + 1}, nil
}

// obstacleToPositions says why the rows of some side have no defined positions, or returns "".
func obstacleToPositions(b *Binder, sides ...*Source) string {
	if b.Resolver.view != nil { // It would break when a second worker joins.
		return "in a view or a function"
	}
	if cluster := b.Env.Relations.Order; cluster == nil || !cluster.KeepsOrder() {
		return "on a server that does not keep the order of rows"
	}
	for _, side := range sides {
		if decorrelate.Correlated(side.Node) || !ir.HasSourceOrder(b.Build, side.Node) && !b.Build.AtMostOneRow(side.Node) {
			return "of rows that have no defined order"
		}
	}
	return ""
}

// numberedRows returns the columns of a source, followed by each row's position.
func numberedRows(b *Binder, side *Source) (planner.Node, error) {
	rows, err := b.Decorrelator.Where(side.Node, nil)
	if err != nil {
		return nil, err
	}
	return &planner.Window{Input: ir.FirstColumns(rows, side.Width), Calls: []planner.WindowCall{ir.RowNumber()}}, nil
}
