package querybind

import (
	"regexp"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// pageRange binds ctid BETWEEN '(m,0)'::tid AND '(n,0)'::tid, by which a client divides a scan into the pages from m to
// before n. DuckDB does so after its own INSERT, whatever relpages says. All rows count as being on page 0, so adjacent
// ranges return each row once. It returns nil for another expression.
func pageRange(b *ExprBinder, e *pgquery.A_Expr, c *ExprContext) planner.Expr {
	if e.Kind != pgquery.A_Expr_Kind_AEXPR_BETWEEN || !b.postgresCatalog() || c.stored {
		return nil
	}
	ref, bounds := e.Lexpr.GetColumnRef(), e.Rexpr.GetList().GetItems()
	if len(ref.GetFields()) != 1 || ref.Fields[0].GetString_().GetSval() != "ctid" || len(bounds) != 2 {
		return nil
	}
	first, end := pageStartedBy(bounds[0]), pageStartedBy(bounds[1])
	if first < 0 || end < 0 || c.Scope == nil || len(c.Scope.Relations) != 1 || c.Scope.Relations[0].scan == nil {
		return nil
	}
	if _, err := b.Columns.columnRef(ref, c.Scope); sqlstate.CodeOf(err) != sqlstate.UndefinedColumn { // A user's column has the name.
		return nil
	}
	return b.At(planner.BoolLiteral(first == 0 && end > 0), e.Location)
}

// pageStart matches the tid before the first row of a page.
var pageStart = regexp.MustCompile(`^\((\d{1,10}),0\)$`)

// pageStartedBy returns n for '(n,0)'::tid, and -1 for another expression.
func pageStartedBy(n *pgquery.Node) int64 {
	cast := n.GetTypeCast()
	match := pageStart.FindStringSubmatch(cast.GetArg().GetAConst().GetSval().GetSval())
	if match == nil || !slices.Equal(syntax.Strings(cast.TypeName.Names), []string{"tid"}) {
		return -1
	}
	page, _ := strconv.ParseInt(match[1], 10, 64) // Ten digits fit.
	return page
}
