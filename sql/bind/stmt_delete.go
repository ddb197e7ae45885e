package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
)

func init() {
	register((*binder).deleteRows)
}

// Delete removes rows of Table. The columns of Source are the tablet and the id
// of a stored row, both BIGINT and never NULL; with Returning also the row's
// columns and those of USING. Returning's columns are Source's after the first
// two.
type Delete struct {
	Table     *catalog.Table
	Source    planner.Node
	Joined    bool // as in Update
	Returning *Returning
	// Referenced is the number of columns that foreign keys reference. Source ends with their
	// values, under their names. A list would make the type incomparable.
	Referenced int
}

// ReferencedColumns returns the ordinals of the Referenced columns.
func (d *Delete) ReferencedColumns() (ordinals []int) {
	if d.Referenced == 0 {
		return nil
	}
	fields := d.Source.Schema().Fields()
	for _, f := range fields[len(fields)-d.Referenced:] {
		ordinals = append(ordinals, d.Table.Column(f.Name))
	}
	return ordinals
}

func (*Delete) explainable() {}

func (d *Delete) substitute(s *substitution) (Statement, error) {
	out := *d
	var err error
	out.Source, err = s.node(d.Source)
	if err != nil {
		return nil, err
	}
	out.Returning, err = s.returning(d.Returning)
	return &out, err
}

func (b *binder) deleteRows(stmt *pgquery.DeleteStmt) (*Delete, error) {
	return bindChange(b, stmt.WhereClause, stmt.ReturningList, func(selects bool) (*Delete, *change, error) { return bindDelete(b, stmt, selects) })
}

func bindDelete(b *binder, stmt *pgquery.DeleteStmt, selects bool) (*Delete, *change, error) {
	if err := b.OnlyFields(stmt, "relation", "using_clause", "where_clause", "returning_list", "with_clause"); err != nil {
		return nil, nil, err
	}
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, nil, err
	}
	c, err := b.change(stmt.Relation, stmt.UsingClause, stmt.WhereClause, privilege.Delete, stmt.ReturningList, selects)
	if err != nil {
		return nil, nil, err
	}
	out := &Delete{Table: c.table, Joined: len(stmt.UsingClause) > 0}
	targets := c.location()
	if len(stmt.ReturningList) > 0 {
		row, names := c.returned(c.columns(c.From.Scope.Relations[0].Columns))
		targets = append(targets, row...)
		out.Returning, err = b.returning(stmt.ReturningList, names)
		if err != nil {
			return nil, nil, err
		}
	}
	old := c.oldValues(b.referenced(c.table, nil))
	out.Source, out.Referenced = c.Binder.Build.WithCTEs(c.projectTargets(append(targets, old...))), len(old)
	return out, c, nil
}
