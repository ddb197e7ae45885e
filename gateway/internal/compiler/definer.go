package compiler

import (
	"skein/catalog"
	"skein/gateway/system"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func (c accessCatalog) ForOwner(function *catalog.Object) bind.Catalog {
	in, path := *c.in, function.Function.SearchPath
	in.Role = function.ACL.OwnerName()
	in.User = privilege.Shown(in.Role)
	if path == nil {
		path = c.in.Schemas("")
	}
	return c.compiler.catalog(in.WithSearchPath(path), c.sources)
}

func (c accessCatalog) SessionReads(t *catalog.Table) bool { return c.in.Access(c.snapshot()).Reads(t) }

func (accessCatalog) DependsOnRole(t *catalog.Table) bool { return system.DependsOnRole(t) }

// needSchema checks USAGE on the schema of a relation, for the session's role or for the owner of view. A view and an
// SQL-standard body have resolved their names already, and need none.
func (c accessCatalog) needSchema(t, view *catalog.Table) error {
	need := privilege.Need{Object: privilege.Object{Kind: privilege.Schema, Name: t.Schema}, Privileges: privilege.Usage, Role: c.in.Role}
	if view != nil {
		if o := c.in.Catalog(c.snapshot()).Object(catalog.ObjectID(view.ID)); !o.IsDefiner() || !o.Function.Quoted {
			return nil
		}
		need.View = uint64(view.ID)
	}
	return c.need(need)
}
