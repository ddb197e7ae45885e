package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Ignored is a statement of PostgreSQL that changes no result, such as REINDEX. The binder gives its notice. Running it
// only checks what the fields name.
type Ignored struct {
	// Tables are the relations that the role must own.
	Tables []*catalog.Table
	// Index, unless nil, must exist on a table of the role.
	Index *TableName
	// Schema, unless empty, must exist. The role must own it, or with CreatesInSchema have CREATE on it.
	Schema          string
	CreatesInSchema bool
	// Database says that the role must own the database.
	Database bool
	// Roles must exist.
	Roles []string
	// Superuser, unless empty, reserves the statement for superusers. It completes "user x may not ...".
	Superuser string
	// OutsideTransaction says that PostgreSQL refuses the statement in a transaction.
	OutsideTransaction bool
	// RebuildsIndexes says that PostgreSQL would make the invalid indexes of those objects valid.
	RebuildsIndexes bool
}

func (i *Ignored) substitute(*substitution) (Statement, error) { return i, nil }

func (b *ddlBinder) notice(text string) { querybind.Notice(b.lookup.Resolver, text) }

// storedRelation finds a table, a materialized view or a system table.
func (b *ddlBinder) storedRelation(r *pgquery.RangeVar) (*catalog.Table, error) {
	if err := b.CheckTableRef(r); err != nil {
		return nil, err
	}
	t, err := b.lookup.Resolver.Table(r)
	if err != nil {
		return nil, err
	}
	isSequence := t.System && !catalog.ReservedSchema(t.Schema)
	if isSequence || t.Kind() == catalog.KindView {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is not a table or materialized view", t.QualifiedName())
	}
	return t, nil
}

// checkDatabase fails unless a name is that of the only database.
func (b *ddlBinder) checkDatabase(name string) error {
	if name == parse.Database {
		return nil
	}
	return b.ErrorAt(sqlstate.InvalidCatalogName, -1, "database %q does not exist", name).WithHint("The database is %q.", parse.Database)
}

// ignoredGrant checks a GRANT or REVOKE on a kind of object that has only one privilege, and records none.
func (b *ddlBinder) ignoredGrant(stmt *pgquery.GrantStmt, kind, only string) (*Ignored, error) {
	for _, n := range stmt.Privileges {
		if p := n.GetAccessPriv(); p.PrivName != only || len(p.Cols) > 0 {
			return nil, b.ErrorAt(sqlstate.InvalidGrant, -1, "invalid privilege for a %s", kind).WithHint("A %s has only %s.", kind, strings.ToUpper(only))
		}
	}
	grantees := b.roles.roleNames(stmt.Grantees)
	if stmt.IsGrant && stmt.GrantOption && slices.Contains(grantees, privilege.Public) {
		return nil, b.ErrorAt(sqlstate.InvalidGrant, -1, "grant options can only be granted to roles")
	}
	return &Ignored{Roles: slices.DeleteFunc(grantees, func(role string) bool { return role == privilege.Public })}, nil
}
