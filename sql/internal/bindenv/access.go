package bindenv

import (
	"context"

	"skein/catalog"
	"skein/internal/privilege"
)

// Access enforces privileges and row-level security.
type Access struct {
	Privileges AccessCatalog
	Columns    ColumnAccessCatalog
	Policies   RowSecurityCatalog
	Namesakes  NamesakeCatalog
	Definers   DefinerCatalog
}

// AccessCatalog is a Catalog that enforces privileges.
type AccessCatalog interface {
	// Require fails unless the session's role has privileges on a relation, or on files if
	// t is nil. If view is not nil, its owner must have them instead.
	Require(t *catalog.Table, wanted privilege.Set, view *catalog.Table) error
	// Denials lists the pairs of a role and an object for which the answer to q is no. If the answer depends
	// on a column argument that is not constant, the object is a [2]any of the table and the column.
	Denials(ctx context.Context, q PrivilegeQuestion) ([][2]any, error)
}

// PrivilegeQuestion is a call of a function such as has_table_privilege.
type PrivilegeQuestion struct {
	Kind privilege.Kind
	// Args are the role and the object. Each is a name, an oid, or nil for all.
	Args [2]any
	// ByOID says which of the two the answer must give as an oid. Names in the answer are not quoted.
	ByOID [2]bool
	// Privileges is a list of which the role must hold at least one. If it is nil, the role must hold all privileges.
	Privileges *string
	// RowSecurity asks for the oids of the tables whose policies restrict the session's role. All other fields are then ignored.
	RowSecurity bool
	// Existing asks for the names or oids of all objects of the Kind, instead of the denials. Each is the second element of its pair.
	Existing bool
	// OnColumns says that column grants count: a grant on any column if AnyColumn is set, and otherwise a grant on Column.
	OnColumns, AnyColumn bool
	// Column is a name, a position counted from 1 if ByNumber is set, or nil for all columns.
	Column   any
	ByNumber bool
}

// ColumnAccessCatalog is an AccessCatalog that enforces privileges on single columns.
type ColumnAccessCatalog interface {
	// RequireColumns is like Require for the columns with the given ordinals. Without ordinals, a privilege on any column suffices.
	RequireColumns(t *catalog.Table, wanted privilege.Set, view *catalog.Table, ordinals []int) error
}

// RowSecurityCatalog is a Catalog that enforces row-level security.
type RowSecurityCatalog interface {
	// Policies returns the policies of a table that apply to the session's role, or to the owner of view if view is
	// not nil. It also returns the current definition of the table, or nil if that role sees all rows.
	Policies(t, view *catalog.Table) (present *catalog.Table, policies []catalog.Policy, err error)
}

// NamesakeCatalog is a RowSecurityCatalog in which a table can take over the name of another.
type NamesakeCatalog interface {
	// Namesakes returns the tables that have since taken the name of a historical table. Their policies apply to it too.
	Namesakes(past *catalog.Table) []*catalog.Table
}

// DefinerCatalog is an AccessCatalog that has SECURITY DEFINER functions. Where its methods take a view, they also
// accept a Table that has only the ID and the ACL of such a function.
type DefinerCatalog interface {
	// ForOwner returns the catalog as a function's owner sees it on the function's search path, without temporary
	// relations. It is for looking names up, and not for checking privileges.
	ForOwner(function *catalog.Object) Catalog
	// SessionReads reports whether the session's role has SELECT on a whole relation. The statement does not need it.
	SessionReads(*catalog.Table) bool
	// DependsOnRole reports whether the rows of a system table depend on the role that reads it.
	DependsOnRole(*catalog.Table) bool
}
