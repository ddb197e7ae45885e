package bind

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/tabledef"
)

func init() {
	registerDDL((*ddlBinder).tuneTablespace)
	registerDDL((*ddlBinder).moveAllRelations)
}

// tuneTablespace binds ALTER TABLESPACE ... SET and RESET.
func (b *ddlBinder) tuneTablespace(stmt *pgquery.AlterTableSpaceOptionsStmt) (*Ignored, error) {
	b.notice("ALTER TABLESPACE has no effect: its options tune PostgreSQL's estimates")
	err := cmp.Or(tabledef.CheckTablespace(stmt.Tablespacename), tabledef.CheckTablespaceParameters(b.Reporter, stmt.Options, stmt.IsReset))
	return &Ignored{Superuser: "alter a tablespace"}, err
}

// moveAllRelations binds ALTER ... ALL IN TABLESPACE, which can only name the one tablespace twice.
func (b *ddlBinder) moveAllRelations(stmt *pgquery.AlterTableMoveAllStmt) (*Ignored, error) {
	return &Ignored{}, cmp.Or(tabledef.CheckTablespace(stmt.OrigTablespacename), tabledef.CheckTablespace(stmt.NewTablespacename))
}
