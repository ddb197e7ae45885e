package querybind

import (
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/sql/internal/inline"
	"skein/sql/parse"
)

// VolatileScan is a table that a volatile function reads, in a call that each row of a statement may make.
type VolatileScan struct {
	// Table is a copy of the definition. The address of its Columns identifies the scan, also after row security has
	// copied the table again.
	Table  *catalog.Table
	Source *catalog.ViewSource
	// Nested says that the call is in a subquery, in FROM, or in stored SQL. PostgreSQL's plan then decides when it runs.
	Nested bool
}

// VolatileReads tracks the volatile functions of a PostgreSQL client's statement.
type VolatileReads struct {
	Scans []VolatileScan
	// InValues is set in an INSERT of several rows of VALUES. Every call in such a row runs after the earlier rows.
	InValues bool

	function *catalog.Object // the outermost one whose body is being bound for each row, or nil
	call     *pgquery.FuncCall
	tree     *pgquery.Node // that has the call, or nil for stored SQL
	own      map[*pgquery.FuncCall]bool
}

// Reads reports whether a call that has been bound so far reads a table.
func (v *VolatileReads) Reads(id catalog.TableID) bool {
	return slices.ContainsFunc(v.Scans, func(s VolatileScan) bool { return s.Table.ID == id })
}

// enterCall notes, until leave is called, that the body of a call is bound. perRow says that each row may call it.
func (b *Resolver) enterCall(f *pgquery.FuncCall, call *inline.Call, perRow bool) (leave func()) {
	v := &b.Volatile
	if v.function != nil || !perRow && !v.InValues || call.Function.Volatility != "volatile" {
		return func() {}
	}
	v.function, v.call, v.tree = call.Object, f, nil
	if b.view == nil {
		v.tree = b.Statement().Tree
	}
	return func() { v.function = nil }
}

// noteVolatileRead returns the definition by which stored SQL scans a relation.
func (b *Resolver) noteVolatileRead(t *catalog.Table, source *catalog.ViewSource) *catalog.Table {
	v, caller := &b.Volatile, b.postgresCaller()
	if v.function == nil || caller == nil || t.System || t.View != nil {
		return t
	}
	caller.NoteVolatileRead(v.function, source)
	if v.own == nil && v.tree != nil {
		v.own = ownCalls(v.tree)
	}
	t = new(*t)
	t.Columns = slices.Clone(t.Columns)
	v.Scans = append(v.Scans, VolatileScan{t, source, !v.own[v.call] && !v.InValues})
	return t
}

// ownCalls returns the calls in a statement's own clauses, which are those outside subqueries, WITH and FROM.
func ownCalls(tree *pgquery.Node) map[*pgquery.FuncCall]bool {
	own := map[*pgquery.FuncCall]bool{}
	for _, f := range parse.FindOwn[*pgquery.FuncCall](tree) {
		own[f] = true
	}
	for _, link := range parse.FindOwn[*pgquery.SubLink](tree) {
		if len(link.Subselect.GetSelectStmt().GetFromClause()) == 0 { // Such a subquery is only an expression.
			maps.Copy(own, ownCalls(link.Subselect))
		}
	}
	nested := slices.Concat(callsIn[*pgquery.WithClause](tree), callsIn[*pgquery.RangeSubselect](tree),
		callsIn[*pgquery.RangeFunction](tree), callsIn[*pgquery.JoinExpr](tree))
	for _, merge := range parse.FindAll[*pgquery.MergeStmt](tree) {
		nested = append(nested, parse.FindAll[*pgquery.FuncCall](merge.JoinCondition)...)
	}
	for _, f := range nested {
		delete(own, f)
	}
	return own
}

func callsIn[N proto.Message](tree *pgquery.Node) (calls []*pgquery.FuncCall) {
	for _, n := range parse.FindAll[N](tree) {
		calls = append(calls, parse.FindAll[*pgquery.FuncCall](n)...)
	}
	return calls
}
