package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).updateRows)
}

// Update changes rows of Table. The columns of Source are the tablet and the
// id of a stored row, both BIGINT and never NULL, and the row's new values, one
// per column of the table, of exactly the column's type; with Returning also
// the columns of FROM. Returning's columns are Source's after the first two.
type Update struct {
	Table   *catalog.Table
	Columns []int // ordinals that SET names
	Source  planner.Node
	// Joined says that Source may have a row of the table more than once. Any one of the duplicates may then be
	// applied.
	Joined    bool
	Returning *Returning
	// Referenced are the ordinals of columns that foreign keys reference. Source ends with
	// their old values.
	Referenced []int
	// ForeignKeys are the ordinals of the columns of the foreign keys that may change. Their old values
	// come before those of Referenced.
	ForeignKeys []int
	// Check is for the new rows.
	Check *RowCheck
}

func (*Update) explainable() {}

func (u *Update) substitute(s *substitution) (Statement, error) {
	out := *u
	var err error
	out.Source, err = s.node(u.Source)
	if err != nil {
		return nil, err
	}
	if err = s.rowChecks(&out.Check); err != nil {
		return nil, err
	}
	out.Returning, err = s.returning(u.Returning)
	return &out, err
}

func (b *binder) updateRows(stmt *pgquery.UpdateStmt) (*Update, error) {
	return bindChange(b, stmt.WhereClause, stmt.ReturningList, func(selects bool) (*Update, *change, error) { return bindUpdate(b, stmt, selects) })
}

func bindUpdate(b *binder, stmt *pgquery.UpdateStmt, selects bool) (*Update, *change, error) {
	if err := b.OnlyFields(stmt, "relation", "target_list", "where_clause", "from_clause", "returning_list", "with_clause"); err != nil {
		return nil, nil, err
	}
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, nil, err
	}
	c, err := b.change(stmt.Relation, stmt.FromClause, stmt.WhereClause, privilege.Update, slices.Concat(stmt.TargetList, stmt.ReturningList), selects)
	if err != nil {
		return nil, nil, err
	}
	assigned := assignedColumns{}
	set, err := c.assignments(stmt.TargetList, assigned)
	if err != nil {
		return nil, nil, err
	}
	out := &Update{Table: c.table, Joined: len(stmt.FromClause) > 0}
	row := make([]querybind.Target, len(c.table.Columns))
	old := c.columns(c.From.Scope.Relations[0].Columns)
	for i := range row {
		row[i] = querybind.Target{Expr: old[i].Expr, Name: c.table.Columns[i].Name}
		if set[i] != nil {
			row[i].Expr = set[i]
			out.Columns = append(out.Columns, i)
		}
	}
	targets := c.location()
	if len(stmt.ReturningList) > 0 {
		var names *querybind.Scope
		row, names = c.returned(row)
		out.Returning, err = b.returning(stmt.ReturningList, names)
		if err != nil {
			return nil, nil, err
		}
	}
	out.Referenced, out.ForeignKeys = b.referenced(c.table, out.Columns), foreignKeyColumns(c.table, out.Columns)
	rows := c.projectTargets(slices.Concat(targets, row, c.oldValues(out.ForeignKeys), c.oldValues(out.Referenced)))
	out.Source = c.Binder.Build.WithCTEs(padding{b: b, table: c.table, assigned: assigned, first: len(targets)}.restore(rows))
	out.Check, err = c.policies.newRows(privilege.Update)
	return out, c, err
}

// assignments binds SET: the new value of each column, nil for those that stay.
func (c *change) assignments(list []*pgquery.Node, noted assignedColumns) ([]planner.Expr, error) {
	return c.binder.assigner().noting(noted).assignments(c.table, list, func(val *pgquery.Node, wanted arrow.DataType) (planner.Expr, error) {
		// The value is bound as an entry of a select list, so that it may use everything that a select list allows.
		before := len(c.Targets)
		c.Stmt.TargetList = []*pgquery.Node{{Node: &pgquery.Node_ResTarget{ResTarget: &pgquery.ResTarget{Val: val}}}}
		types := make([]arrow.DataType, before+1)
		types[before] = wanted
		if err := c.SelectList(types); err != nil {
			return nil, err
		}
		if len(c.Targets) != before+1 {
			return nil, c.Binder.ErrorAt(sqlstate.SyntaxError, syntax.Location(val), "* cannot be assigned to a column")
		}
		e := c.Targets[before].Expr
		traits := c.binder.Types.Traits.Of(e)
		var err error
		c.Node, e, err = c.Binder.Decorrelator.Attach(c.Node, e)
		if err == nil && val.GetMultiAssignRef() != nil {
			c.Node, e = asColumn(c.Node, e, nil)
			c.binder.Types.Traits.Set(e, traits)
		}
		return e, err
	})
}

// foreignKeyColumns returns the ordinals of the columns of a table's foreign keys. Unless assigned is nil,
// it takes only the keys that an update of those columns may change.
func foreignKeyColumns(t *catalog.Table, assigned []int) (ordinals []int) {
	for _, k := range t.ForeignKeys {
		if key := t.Ordinals(k.Columns); assigned == nil || t.MayChange(key, assigned) {
			ordinals = append(ordinals, key...)
		}
	}
	slices.Sort(ordinals)
	return slices.Compact(ordinals)
}
