package bind

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/privilege"
)

// supersededView returns the statement that makes room for a view with other columns than the one that it replaces, or
// nil. A view with grants is never dropped, because they would be lost.
func supersededView(b *binder, v *catalog.Table) *DropTable {
	name := TableName{cmp.Or(v.Schema, "pg_temp"), v.Name}
	old, err := b.Env.Catalog.Table(b.Ctx, name.Schema, name.Name)
	if err != nil || old == nil || old.Kind() != catalog.KindView {
		return nil
	}
	same := func(x, y catalog.Column) bool {
		return x.Name == y.Name && catalog.TypeName(x.Type) == catalog.TypeName(y.Type)
	}
	if slices.EqualFunc(old.Columns, v.Columns[:min(len(old.Columns), len(v.Columns))], same) || isShared(old.ACL) ||
		slices.ContainsFunc(v.View.Sources, func(s catalog.ViewSource) bool { return s.Table == old.ID }) {
		return nil
	}
	return &DropTable{Names: []TableName{name}, IfExists: true, Views: catalog.KindView}
}

func isShared(acl *privilege.ACL) bool {
	return acl != nil && (len(acl.Columns) > 0 || slices.ContainsFunc(acl.Grants, func(g privilege.Grant) bool { return g.Grantee != acl.Owner }))
}
