package bind

import (
	"cmp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/privilege"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).grant)
	registerOn((*binder).roles, (*roleBinder).grantRole)
	registerOn((*binder).roles, (*roleBinder).alterDefaultPrivileges)
}

// ChangeAccess is GRANT, REVOKE, ALTER DEFAULT PRIVILEGES, OWNER TO, REASSIGN OWNED or DROP OWNED.
// The meta group checks the roles and the authority.
type ChangeAccess struct {
	Change privilege.Change
	// Inherit is the option INHERIT of a membership, or nil. It must agree with the attribute of each member.
	Inherit *bool
	// Procedures, unless nil, says that ALL ... IN SCHEMA means only the procedures, or only the functions.
	Procedures *bool
}

func (c *ChangeAccess) substitute(*substitution) (Statement, error) { return c, nil }

var privilegeKinds = map[pgquery.ObjectType]privilege.Kind{
	pgquery.ObjectType_OBJECT_TABLE: privilege.Table, pgquery.ObjectType_OBJECT_SEQUENCE: privilege.Sequence,
	pgquery.ObjectType_OBJECT_SCHEMA: privilege.Schema, pgquery.ObjectType_OBJECT_DATABASE: privilege.Database,
	pgquery.ObjectType_OBJECT_TYPE: privilege.Type, pgquery.ObjectType_OBJECT_FUNCTION: privilege.Function, pgquery.ObjectType_OBJECT_ROUTINE: privilege.Function,
	pgquery.ObjectType_OBJECT_DOMAIN: privilege.Type, pgquery.ObjectType_OBJECT_PROCEDURE: privilege.Function,
}

func (b *roleBinder) roleName(role *pgquery.RoleSpec) string {
	name, login := b.session.User, cmp.Or(b.session.Login, b.session.User, privilege.Anonymous)
	switch role.GetRoletype() {
	case pgquery.RoleSpecType_ROLESPEC_CSTRING:
		name = role.Rolename
	case pgquery.RoleSpecType_ROLESPEC_PUBLIC:
		return privilege.Public
	case pgquery.RoleSpecType_ROLESPEC_SESSION_USER:
		name = login
	}
	if name == privilege.Anonymous && name == login {
		return privilege.System
	}
	return name
}

func (b *roleBinder) roleNames(roles []*pgquery.Node) (names []string) {
	for _, n := range roles {
		names = append(names, b.roleName(n.GetRoleSpec()))
	}
	return names
}

// grantClauses binds all parts of a GRANT or REVOKE except its objects.
func (b *roleBinder) grantClauses(stmt *pgquery.GrantStmt, action privilege.Action) (*ChangeAccess, privilege.Kind, error) {
	kind, ok := privilegeKinds[stmt.Objtype]
	if !ok {
		return nil, "", b.Unsupported(-1, "a privilege on a %s", strings.ToLower(syntax.ObjectName(stmt.Objtype))).
			WithHint("Tables, views, sequences, functions, types, schemas and the database have privileges.")
	}
	c := privilege.Change{
		Action: action, Revoke: !stmt.IsGrant, Option: stmt.GrantOption,
		Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE, Grantees: b.roleNames(stmt.Grantees),
	}
	if stmt.Grantor != nil {
		c.GrantedBy = b.roleName(stmt.Grantor)
	}
	for _, n := range stmt.Privileges {
		p := n.GetAccessPriv()
		switch named := privilege.Named(p.PrivName); {
		case len(p.Cols) > 0 && action == privilege.OnDefaults:
			return nil, "", b.ErrorAt(sqlstate.InvalidGrant, -1, "default privileges cannot be set for columns")
		case len(p.Cols) > 0 && (named != 0 || p.PrivName == ""): // See columnChanges.
		case named == 0:
			return nil, "", b.ErrorAt(sqlstate.SyntaxError, -1, "unrecognized privilege type %q", p.PrivName).WithHint("A %s has %s.", kind, kind.All())
		default:
			c.Privileges |= named
		}
	}
	return &ChangeAccess{Change: c}, kind, nil
}

func (b *ddlBinder) grant(stmt *pgquery.GrantStmt) (*ChangeAccess, error) {
	out, kind, err := b.roles.grantClauses(stmt, privilege.OnObjects)
	if err != nil {
		return nil, err
	}
	for _, n := range stmt.Objects {
		var o privilege.Object
		if r := n.GetRangeVar(); r != nil {
			o, err = b.securedRelation(r, stmt.Objtype)
		} else if n.GetString_() == nil {
			o, err = b.securedObject(n)
		} else {
			o, err = b.roles.securedByName(kind, n.GetString_().GetSval())
		}
		if err != nil {
			return nil, err
		}
		out.Change.Objects = append(out.Change.Objects, o)
	}
	if kind == privilege.Function && stmt.Objtype != pgquery.ObjectType_OBJECT_ROUTINE {
		out.Procedures = new(stmt.Objtype == pgquery.ObjectType_OBJECT_PROCEDURE)
	}
	out.Change.Columns, err = columnChanges(b, stmt, out.Change.Objects)
	return out, err
}

// columnChanges binds the privileges of a GRANT or REVOKE that have a column list.
func columnChanges(b *ddlBinder, stmt *pgquery.GrantStmt, objects []privilege.Object) (changes []privilege.ColumnChange, _ error) {
	for _, n := range stmt.Privileges {
		p := n.GetAccessPriv()
		if len(p.Cols) == 0 {
			continue
		}
		set := cmp.Or(privilege.Named(p.PrivName), privilege.OnColumns)
		if set&^privilege.OnColumns != 0 {
			return nil, b.ErrorAt(sqlstate.InvalidGrant, -1, "invalid privilege type %s for a column", set).WithHint("A column has %s.", privilege.OnColumns)
		}
		for i, o := range objects {
			r := stmt.Objects[i].GetRangeVar()
			switch {
			case o.Kind != privilege.Table:
				return nil, b.ErrorAt(sqlstate.InvalidGrant, -1, "a %s has no privileges on columns", o.Kind)
			case r == nil:
				return nil, b.Unsupported(-1, "a column list with ALL TABLES IN SCHEMA").WithHint("List the tables.")
			}
			t, err := b.lookup.Resolver.Table(r)
			if err != nil {
				return nil, err
			}
			for _, name := range syntax.Strings(p.Cols) {
				at, err := b.lookup.assigner().targetColumn(t, name, -1)
				if err != nil {
					return nil, b.WithLocation(err, r.Location)
				}
				changes = append(changes, privilege.ColumnChange{Object: i, Column: t.ColumnID(at), Privileges: set})
			}
		}
	}
	return changes, nil
}

// securedByName returns the database, a schema, or all relations of a kind in a schema.
func (b *roleBinder) securedByName(kind privilege.Kind, name string) (privilege.Object, error) {
	if kind != privilege.Database {
		return privilege.Object{Kind: kind, Name: name}, nil
	}
	if name != parse.Database {
		return privilege.Object{}, b.ErrorAt(sqlstate.InvalidCatalogName, -1, "database %q does not exist", name).WithHint("The database is %q.", parse.Database)
	}
	return privilege.Object{Kind: kind}, nil
}

// securedRelation finds a relation. As in PostgreSQL, TABLE also names views and sequences.
func (b *ddlBinder) securedRelation(r *pgquery.RangeVar, object pgquery.ObjectType) (privilege.Object, error) {
	if err := b.CheckTableRef(r); err != nil {
		return privilege.Object{}, err
	}
	t, err := b.lookup.Resolver.Table(r)
	switch {
	case err != nil:
		return privilege.Object{}, err
	case t.System || object == pgquery.ObjectType_OBJECT_SEQUENCE:
		q, err := b.sequence([]string{t.Schema, t.Name}, false)
		if err == nil {
			return privilege.Object{Kind: privilege.Sequence, ID: uint64(q.ID)}, nil
		}
		if object != pgquery.ObjectType_OBJECT_SEQUENCE {
			err = b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is a system table, and every role may read it", t.QualifiedName())
		}
		return privilege.Object{}, err
	case object != pgquery.ObjectType_OBJECT_TABLE && relationKinds[object] != t.Kind():
		return privilege.Object{}, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is a %s, not a %s", t.QualifiedName(), t.Kind(), strings.ToLower(syntax.ObjectName(object)))
	}
	return privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, nil
}

func (b *roleBinder) grantRole(stmt *pgquery.GrantRoleStmt) (*ChangeAccess, error) {
	c := privilege.Change{Action: privilege.OnRoles, Revoke: !stmt.IsGrant, Grantees: b.roleNames(stmt.GranteeRoles)}
	if stmt.Grantor != nil {
		c.GrantedBy = b.roleName(stmt.Grantor)
	}
	for _, n := range stmt.GrantedRoles {
		role := n.GetAccessPriv()
		if len(role.Cols) > 0 || role.PrivName == "" {
			return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "a grant of a role has no column list")
		}
		c.Roles = append(c.Roles, role.PrivName)
	}
	var inherit *bool
	for _, n := range stmt.Opt {
		switch def := n.GetDefElem(); {
		case def.Defname == "admin" && (c.Revoke || def.Arg.GetBoolean().GetBoolval()):
			c.Option = true
		case def.Defname == "inherit" && !c.Revoke:
			inherit = new(def.Arg.GetBoolean().GetBoolval())
		case c.Revoke || def.Defname != "set" || !def.Arg.GetBoolean().GetBoolval():
			return nil, b.Unsupported(def.Location, "this option of a membership").WithHint("Every member may SET ROLE. To withhold the privileges until then, use ALTER ROLE ... NOINHERIT.")
		}
	}
	return &ChangeAccess{Change: c, Inherit: inherit}, nil
}

func (b *roleBinder) alterDefaultPrivileges(stmt *pgquery.AlterDefaultPrivilegesStmt) (*ChangeAccess, error) {
	out, kind, err := b.grantClauses(stmt.Action, privilege.OnDefaults)
	if err != nil {
		return nil, err
	}
	c := &out.Change
	for _, n := range stmt.Options {
		def := n.GetDefElem()
		items := def.Arg.GetList().GetItems()
		if def.Defname == "roles" {
			c.Roles = append(c.Roles, b.roleNames(items)...)
			continue
		}
		if kind == privilege.Schema {
			return nil, b.ErrorAt(sqlstate.InvalidGrant, def.Location, "IN SCHEMA cannot be used with ON SCHEMAS")
		}
		for _, schema := range syntax.Strings(items) {
			c.Objects = append(c.Objects, privilege.Object{Kind: kind, Name: schema})
		}
	}
	if c.Objects == nil {
		c.Objects = []privilege.Object{{Kind: kind}}
	}
	return out, nil
}
