package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/keyimage"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

// OnConflict says what an INSERT does with a row whose key already exists: it skips the row if Set is nil, and
// otherwise updates the stored row.
type OnConflict struct {
	// Set has the values of the updated row, one per column of the table, of exactly the column's type. Set and Where
	// read the columns of the stored row, followed by those of the proposed row (EXCLUDED).
	Set []planner.Expr
	// Where, unless nil, selects the stored rows to update. A proposed row that conflicts with any other stored row is
	// skipped.
	Where planner.Expr
	// Replace says that the updated row equals the proposed row, so that the stored row need not be read.
	Replace bool
	// Keys are the column ordinals of the unique keys that the clause applies to. It is nil if that is only the primary
	// key, or no key. With Set, there is at most one.
	Keys [][]int
	// Computed are the partial and expression indexes that the clause applies to. If it is not empty, Keys lists the
	// primary key explicitly where it applies. With Set, Keys and Computed have at most one entry together.
	Computed []catalog.Index
	// VisibleCheck is for the stored rows that Where reads, StoredCheck for those that are changed, and
	// UpdatedCheck for the results of Set.
	VisibleCheck, StoredCheck, UpdatedCheck *RowCheck
}

// OnPrimaryKey reports whether the clause applies to no key other than the primary key.
func (c *OnConflict) OnPrimaryKey() bool { return c.Keys == nil && c.Computed == nil }

// onConflict binds ON CONFLICT. Its expressions read the columns of the stored row, followed by those of the proposed
// row.
func (n *insertion) onConflict(clause *pgquery.OnConflictClause, alias *pgquery.Alias) (*OnConflict, error) {
	if clause == nil {
		return nil, nil
	}
	keepsKey := n.isOrReplace(clause)
	clause, err := n.orReplace(n.withSoleKey(clause))
	if err != nil {
		return nil, err
	}
	if err := n.OnlyFields(clause, "action", "infer", "target_list", "where_clause"); err != nil {
		return nil, err
	}
	keys, computed, err := n.conflictTarget(clause.Infer, alias)
	if err != nil {
		return nil, err
	}
	if clause.Infer != nil { // The outcome reveals the stored values of the key, so it needs SELECT on them.
		read := slices.Concat(keys...)
		for _, x := range computed {
			read = append(read, n.table.Ordinals(x.Columns)...)
		}
		if err := n.Resolver.RequireColumns(n.table, privilege.Select, clause.Infer.Location, read...); err != nil {
			return nil, err
		}
	}
	if computed == nil && len(keys) == 1 && slices.Equal(keys[0], n.table.PrimaryKey) {
		keys = nil
	}
	if clause.Action == pgquery.OnConflictAction_ONCONFLICT_NOTHING {
		return &OnConflict{Keys: keys, Computed: computed}, nil
	}
	if clause.Infer == nil {
		return nil, n.ErrorAt(sqlstate.SyntaxError, clause.Location, "ON CONFLICT DO UPDATE needs the conflicting columns").
			WithHint("For example, ON CONFLICT (column_name).")
	}
	if len(computed) > 1 {
		return nil, n.Unsupported(clause.Location, "ON CONFLICT DO UPDATE on both %q and %q", computed[0].Name, computed[1].Name).
			WithHint("Write the WHERE of one of these indexes.")
	}
	c, err := n.conflictContext(alias)
	if err != nil {
		return nil, err
	}
	out := &OnConflict{Keys: keys, Computed: computed}
	set, err := n.assigner().assignments(n.table, clause.TargetList, func(val *pgquery.Node, wanted arrow.DataType) (planner.Expr, error) {
		return n.Scalar.Expr(val, c)
	})
	if err != nil {
		return nil, err
	}
	out.Set = set
	var kept []int
	if keepsKey {
		kept = n.ambiguousKeyColumns(out)
	}
	for i, e := range set {
		if e == nil || slices.Contains(kept, i) {
			out.Set[i] = n.Scalar.Columns.Column(c.Scope.Relations[0].Columns[i].Unguarded(), -1)
		}
	}
	if clause.WhereClause != nil {
		out.Where, err = n.Scalar.Expr(clause.WhereClause, c)
		if err != nil {
			return nil, err
		}
		out.Where, err = n.Types.ToBoolean(out.Where, "WHERE")
		if err != nil {
			return nil, err
		}
		out.Where, err = n.Build.Fold(out.Where)
		if err != nil {
			return nil, err
		}
	}
	out.Replace = out.OnPrimaryKey() && out.Where == nil && n.replaces(set)
	return out, nil
}

func (n *insertion) uniqueIndexes() (names []string) {
	for _, index := range n.table.Indexes {
		if index.Unique {
			names = append(names, index.Name)
		}
	}
	return names
}

// withSoleKey completes a DO UPDATE without a target, which DuckDB accepts for a table with one key.
func (n *insertion) withSoleKey(clause *pgquery.OnConflictClause) *pgquery.OnConflictClause {
	lacksTarget := clause.Action == pgquery.OnConflictAction_ONCONFLICT_UPDATE && clause.Infer == nil
	if !lacksTarget || n.Statement().Added(clause.Location) {
		return clause
	}
	keys := n.uniqueIndexes()
	if len(n.table.PrimaryKey) > 0 {
		keys = append(keys, n.table.PrimaryKeyName())
	}
	if len(keys) != 1 || !n.FollowsDuckDB() {
		return clause
	}
	return &pgquery.OnConflictClause{
		Action: clause.Action, Infer: &pgquery.InferClause{Conname: keys[0], Location: clause.Location},
		TargetList: clause.TargetList, WhereClause: clause.WhereClause, Location: clause.Location,
	}
}

// isOrReplace reports whether a clause stands for INSERT OR REPLACE.
func (n *insertion) isOrReplace(clause *pgquery.OnConflictClause) bool {
	return clause.Action == pgquery.OnConflictAction_ONCONFLICT_UPDATE && n.Statement().Added(clause.Location)
}

// ambiguousKeyColumns returns the columns of a clause's key whose stored value may differ from the equal proposed one.
// INSERT OR REPLACE leaves them unchanged, as in DuckDB.
func (n *insertion) ambiguousKeyColumns(c *OnConflict) []int {
	key := slices.Concat(c.Keys...)
	if c.OnPrimaryKey() {
		key = slices.Clone(n.table.PrimaryKey)
	}
	return slices.DeleteFunc(key, func(at int) bool { return keyimage.Unique(n.table.Columns[at].Type) })
}

// orReplace completes the clause that stands for INSERT OR REPLACE, which assigns the inserted
// columns. It returns any other clause unchanged.
func (n *insertion) orReplace(clause *pgquery.OnConflictClause) (*pgquery.OnConflictClause, error) {
	if !n.isOrReplace(clause) {
		return clause, nil
	}
	keys := n.uniqueIndexes()
	if len(n.table.PrimaryKey) > 0 {
		keys = []string{n.table.PrimaryKeyName()}
	}
	if len(keys) != 1 {
		return nil, n.ErrorAt(sqlstate.InvalidColumnReference, n.location, "INSERT OR REPLACE needs a primary key or exactly one unique key on %s", n.table.QualifiedName()).
			WithHint("Add a primary key, or choose a unique key with ON CONFLICT (...) DO UPDATE.")
	}
	out := &pgquery.OnConflictClause{Action: clause.Action, Infer: &pgquery.InferClause{Conname: keys[0], Location: n.location}, Location: n.location}
	for _, at := range n.columns {
		if c := &n.table.Columns[at]; c.Generated == "" && c.Identity != catalog.IdentityAlways {
			value := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode("excluded"), pgquery.MakeStrNode(c.Name)}, n.location)
			out.TargetList = append(out.TargetList, pgquery.MakeResTargetNodeWithNameAndVal(c.Name, value, n.location))
		}
	}
	return out, nil
}

// conflictContext returns the context for the expressions of DO UPDATE.
func (n *insertion) conflictContext(alias *pgquery.Alias) (*querybind.ExprContext, error) {
	stored, _ := querybind.TableRelation(n.table, n.location)
	if err := n.Resolver.ApplyAlias(stored, alias); err != nil {
		return nil, err
	}
	excluded, _ := querybind.TableRelation(n.table, n.location)
	excluded.Alias, excluded.Schema = "excluded", ""
	both, err := n.Joins.Joined(&querybind.Scope{Relations: []*querybind.Relation{stored}, Columns: stored.Columns}, &querybind.Scope{Relations: []*querybind.Relation{excluded}, Columns: excluded.Columns}, len(n.table.Columns))
	if err != nil {
		return nil, err
	}
	if n.FollowsDuckDB() { // An unqualified name means the stored row.
		both.Columns = both.Columns[:len(stored.Columns)]
	}
	return &querybind.ExprContext{Scope: both, Clause: "ON CONFLICT DO UPDATE"}, nil
}

// replaces reports whether SET turns the stored row into the proposed row, because it assigns EXCLUDED's value to every
// column outside the key. A key column needs no assignment only if its equal values are identical.
func (n *insertion) replaces(set []planner.Expr) bool {
	width := len(n.table.Columns)
	for i, e := range set {
		c, ok := e.(*planner.Column)
		if !ok {
			return false
		}
		sameKey := c.Index == i && slices.Contains(n.table.PrimaryKey, i) && keyimage.Unique(c.DataType)
		if c.Index != width+i && !sameKey {
			return false
		}
	}
	return true
}

// conflictTarget returns the unique key that the columns or the constraint name, or all keys.
func (n *insertion) conflictTarget(infer *pgquery.InferClause, alias *pgquery.Alias) ([][]int, []catalog.Index, error) {
	t := n.table
	for _, x := range t.Indexes {
		if x.Deferral.Deferrable() && (infer == nil || infer.Conname == x.Name) {
			return nil, nil, tabledef.DeferrableArbiter(x.Name)
		}
	}
	if infer == nil {
		return t.UniqueKeys(), t.ComputedUniqueIndexes(), nil
	}
	if err := n.OnlyFields(infer, "index_elems", "conname", "where_clause"); err != nil {
		return nil, nil, err
	}
	switch at := t.IndexNamed(infer.Conname); {
	case infer.Conname == "":
	case len(t.PrimaryKey) > 0 && infer.Conname == t.PrimaryKeyName():
		return [][]int{t.PrimaryKey}, nil, nil
	case at >= 0 && t.Indexes[at].Unique && t.Indexes[at].Computed():
		return nil, t.Indexes[at : at+1], nil
	case at >= 0 && t.Indexes[at].Unique:
		return [][]int{t.Ordinals(t.Indexes[at].Columns)}, nil, nil
	case slices.ContainsFunc(t.Checks, func(c catalog.Check) bool { return c.Name == infer.Conname }):
		return nil, nil, n.ErrorAt(sqlstate.WrongObjectType, infer.Location, "ON CONFLICT needs a unique key, but %q is a CHECK constraint", infer.Conname)
	default:
		return nil, nil, n.ErrorAt(sqlstate.UndefinedObject, infer.Location, "constraint %q for table %q does not exist", infer.Conname, t.Name)
	}
	return n.ddl().definitions().InferKey(t, cmp.Or(alias.GetAliasname(), t.Name), infer)
}

func (s *substitution) conflict(c *OnConflict) (*OnConflict, error) {
	if c == nil || c.Set == nil {
		return c, nil
	}
	out := *c
	var err error
	out.Set, err = s.exprs(c.Set)
	if err == nil && c.Where != nil {
		out.Where, err = s.expr(c.Where)
	}
	if err == nil {
		err = s.rowChecks(&out.VisibleCheck, &out.StoredCheck, &out.UpdatedCheck)
	}
	return &out, err
}
