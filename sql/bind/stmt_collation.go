package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).refreshCollation)
	registerDDL((*ddlBinder).refreshDatabaseCollation)
}

const collationVersionNotice = "version has not changed: Skein's collations have no versions"

// refreshCollation binds ALTER COLLATION ... REFRESH VERSION.
func (b *ddlBinder) refreshCollation(stmt *pgquery.AlterCollationStmt) (*Ignored, error) {
	name := syntax.Strings(stmt.Collname)
	if !isBuiltInName(pgquery.ObjectType_OBJECT_COLLATION, name) {
		return nil, b.ErrorAt(sqlstate.UndefinedObject, -1, "collation %q does not exist", strings.Join(name, ".")).WithHint("pg_collation lists the collations.")
	}
	b.notice(collationVersionNotice)
	return &Ignored{Superuser: "alter a built-in collation"}, nil
}

// refreshDatabaseCollation binds ALTER DATABASE ... REFRESH COLLATION VERSION.
func (b *ddlBinder) refreshDatabaseCollation(stmt *pgquery.AlterDatabaseRefreshCollStmt) (*Ignored, error) {
	b.notice(collationVersionNotice)
	return &Ignored{Database: true}, b.checkDatabase(stmt.Dbname)
}
