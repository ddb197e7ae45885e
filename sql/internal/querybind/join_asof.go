package querybind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// isAsOf reports whether j, whose left input is bound, is an ASOF JOIN. A plain join that looks
// like one gives a notice.
func (b *Binder) isAsOf(j *pgquery.JoinExpr, left *Source) bool {
	location, alias := parse.AsOfWord(j)
	if location == 0 {
		return false
	}
	// The table's name may also be that of a struct column. A use of the name then does not prove that ASOF is the
	// keyword.
	namesakes := find(left.Scope.Columns, parse.NameBeforeAsOf(j))
	if !alias && b.Statement().IsStored() && slices.ContainsFunc(namesakes, func(c ScopeColumn) bool { return c.Type.ID() == arrow.STRUCT }) {
		last := left.Scope.Relations[len(left.Scope.Relations)-1]
		last.Alias, last.Schema, alias = "asof", "", true
	}
	if client := b.Env.Session.Notices; client != nil && alias {
		client.Notice("ASOF is read as an alias of the table before it, so this is a plain join: " +
			"for an ASOF JOIN give that table an alias, as in FROM trades t ASOF JOIN quotes q; for the alias write AS asof")
	}
	return !alias
}

// existenceJoins has the condition that replaces each of these joins of DuckDB.
var existenceJoins = map[string]string{"semi": "EXISTS", "anti": "NOT EXISTS"}

// noteJoinKindAsAlias gives a notice for a SEMI JOIN b and a ANTI JOIN b, where the grammar reads an alias of a.
func (b *Binder) noteJoinKindAsAlias(j *pgquery.JoinExpr, left *Source) {
	client := b.Env.Session.Notices
	if client == nil || j.Jointype != pgquery.JoinType_JOIN_INNER || len(left.Scope.Relations) == 0 {
		return
	}
	if alias := left.Scope.Relations[len(left.Scope.Relations)-1].Alias; existenceJoins[alias] != "" {
		client.Notice(fmt.Sprintf("%[1]s is read as the name of a table, so this is a plain join: for DuckDB's %[1]s JOIN give that table an alias, or write WHERE %[2]s (SELECT ...)",
			strings.ToUpper(alias), existenceJoins[alias]))
	}
}

// asOfJoin binds the right input and the condition of an ASOF JOIN.
func (b *Binder) asOfJoin(kind planner.JoinKind, left *Source, j *pgquery.JoinExpr) (*Source, error) {
	location, _ := parse.AsOfWord(j)
	if j.Rarg.GetRangeSubselect().GetLateral() || j.Rarg.GetRangeFunction().GetLateral() {
		return nil, b.Unsupported(location, "LATERAL in an ASOF JOIN").WithHint("Use a lateral subquery with ORDER BY and LIMIT 1.")
	}
	right, err := b.FromItem(j.Rarg)
	if err != nil {
		return nil, err
	}
	defer b.Types.Orders.CompareAsSorted()()
	if j.Quals == nil {
		return b.Joins.joinUsing(kind, left, right, syntax.Strings(j.UsingClause), location, true)
	}
	s, err := b.Joins.Joined(left.Scope, right.Scope, left.Width)
	if err != nil {
		return nil, err
	}
	conds, err := b.Joins.joinCondition(s, j.Quals, kind)
	if err != nil {
		return nil, err
	}
	canSearch := !readsOuterRecursion(left.Node) && !readsOuterRecursion(right.Node)
	node, err := b.Decorrelator.AsOfJoin(kind, left.Node, right.Node, conds, canSearch, location)
	return &Source{node, s.nullExtendedBy(kind, left.Width), left.Width + right.Width}, err
}
