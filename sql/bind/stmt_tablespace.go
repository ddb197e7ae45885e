package bind

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
)

func init() {
	registerDDL((*ddlBinder).tuneTablespace)
	registerDDL((*ddlBinder).moveAllRelations)
	registerDDL((*ddlBinder).grantOnTablespace, pgquery.ObjectType_OBJECT_TABLESPACE)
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

// grantOnTablespace binds GRANT and REVOKE. In PostgreSQL too, a database's default tablespace needs no privilege.
func (b *ddlBinder) grantOnTablespace(stmt *pgquery.GrantStmt) (*Ignored, error) {
	for _, name := range syntax.Strings(stmt.Objects) {
		if err := tabledef.CheckTablespace(name); err != nil {
			return nil, err
		}
	}
	out, err := b.ignoredGrant(stmt, "tablespace", "create")
	if err != nil {
		return nil, err
	}
	b.notice("a privilege on pg_default has no effect: every role may use the default tablespace")
	out.Superuser = "change the privileges on a tablespace"
	return out, nil
}
