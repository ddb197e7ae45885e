package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/privilege"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	registerOn((*binder).roles, (*roleBinder).alterOwner)
	registerOn((*binder).roles, (*roleBinder).reassignOwned)
	registerOn((*binder).roles, (*roleBinder).dropOwned)
}

func (b *roleBinder) newOwner(role *pgquery.RoleSpec, objects ...privilege.Object) *ChangeAccess {
	return &ChangeAccess{Change: privilege.Change{Action: privilege.SetOwner, Objects: objects, Grantees: []string{b.roleName(role)}}}
}

func (b *ddlBinder) alterRelationOwner(stmt *pgquery.AlterTableStmt, role *pgquery.RoleSpec) (*ChangeAccess, error) {
	o, err := b.securedRelation(stmt.Relation, stmt.Objtype)
	if stmt.MissingOk && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return b.roles.newOwner(role), nil
	}
	return b.roles.newOwner(role, o), err
}

func (b *roleBinder) alterOwner(stmt *pgquery.AlterOwnerStmt) (*ChangeAccess, error) {
	kind := privilegeKinds[stmt.ObjectType]
	if kind != privilege.Schema && kind != privilege.Database {
		return nil, b.Unsupported(-1, "ALTER %s ... OWNER TO", syntax.ObjectName(stmt.ObjectType))
	}
	o, err := b.securedByName(kind, stmt.Object.GetString_().GetSval())
	return b.newOwner(stmt.Newowner, o), err
}

func (b *roleBinder) reassignOwned(stmt *pgquery.ReassignOwnedStmt) (*ChangeAccess, error) {
	return &ChangeAccess{Change: privilege.Change{Action: privilege.ReassignOwned, Roles: b.roleNames(stmt.Roles), Grantees: []string{b.roleName(stmt.Newrole)}}}, nil
}

func (b *roleBinder) dropOwned(stmt *pgquery.DropOwnedStmt) (*ChangeAccess, error) {
	return &ChangeAccess{Change: privilege.Change{Action: privilege.DropOwned, Roles: b.roleNames(stmt.Roles), Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE}}, nil
}
