package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/privilege"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).alterRoleSet)
	registerOn((*binder).session, (*sessionBinder).alterDatabaseSet)
}

// SetForRole changes the defaults and the limits of a role.
type SetForRole struct {
	// Role is "" for the current role, and privilege.Public for all roles.
	Role string
	Set
	// FromCurrent takes the session's value in place of Values.
	FromCurrent bool
}

func (s *SetForRole) substitute(*substitution) (Statement, error) { return s, nil }

func (b *sessionBinder) alterRoleSet(stmt *pgquery.AlterRoleSetStmt) (Statement, error) {
	if err := b.OnlyFields(stmt, "role", "database", "setstmt"); err != nil {
		return nil, err
	}
	role := privilege.Public
	if stmt.Role != nil {
		var err error
		if role, err = b.roles.userName(stmt.Role); err != nil {
			return nil, err
		}
	}
	return b.setForRole(role, stmt.Database, stmt.Setstmt)
}

// alterDatabaseSet binds the same change as ALTER ROLE ALL, because there is one database.
func (b *sessionBinder) alterDatabaseSet(stmt *pgquery.AlterDatabaseSetStmt) (Statement, error) {
	if err := b.OnlyFields(stmt, "dbname", "setstmt"); err != nil {
		return nil, err
	}
	return b.setForRole(privilege.Public, stmt.Dbname, stmt.Setstmt)
}

func (b *sessionBinder) setForRole(role, database string, stmt *pgquery.VariableSetStmt) (Statement, error) {
	if database != "" && database != parse.Database {
		return nil, sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", database).WithHint("The database is %q.", parse.Database)
	}
	if stmt.Kind == pgquery.VariableSetKind_VAR_SET_CURRENT {
		return &SetForRole{Role: role, Set: Set{Name: stmt.Name}, FromCurrent: true}, nil
	}
	bound, err := b.set(stmt)
	if err != nil {
		return nil, err
	}
	set, ok := bound.(*Set)
	if !ok || set.Next != nil {
		return nil, b.Unsupported(-1, "SET TRANSACTION for a role").WithHint("Set default_transaction_isolation.")
	}
	return &SetForRole{Role: role, Set: *set}, nil
}
