package staging

import (
	"slices"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// HasNetworks reports whether a column, a parameter or a result of some definitions has the type inet or cidr. It skips nil
// elements.
func HasNetworks(relations []*catalog.Table, objects []*catalog.Object) bool {
	return anyColumn(relations, objects, func(c catalog.Column) bool { return coltype.HasNetwork(c.Type) })
}

// HasOIDs is HasNetworks for the type oid.
func HasOIDs(relations []*catalog.Table, objects []*catalog.Object) bool {
	return anyColumn(relations, objects, func(c catalog.Column) bool { return c.Declared.OID })
}

func anyColumn(relations []*catalog.Table, objects []*catalog.Object, has func(catalog.Column) bool) bool {
	inRelation := func(t *catalog.Table) bool { return t != nil && slices.ContainsFunc(t.Columns, has) }
	return slices.ContainsFunc(relations, inRelation) || slices.ContainsFunc(objects, func(o *catalog.Object) bool {
		if o != nil && o.Function != nil {
			return slices.ContainsFunc(slices.Concat(o.Function.Params, o.Function.Results), has)
		}
		return o != nil && o.Domain != nil && has(o.Domain.Base)
	})
}
