package staging

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/coltype"
)

// HasNetworks reports whether a column, a parameter or a result of some definitions has the type inet or cidr. It skips nil
// elements.
func HasNetworks(relations []*catalog.Table, objects []*catalog.Object) bool {
	isNetwork := func(c catalog.Column) bool { return coltype.HasNetwork(c.Type) }
	inRelation := func(t *catalog.Table) bool { return t != nil && slices.ContainsFunc(t.Columns, isNetwork) }
	return slices.ContainsFunc(relations, inRelation) || slices.ContainsFunc(objects, func(o *catalog.Object) bool {
		if o != nil && o.Function != nil {
			return slices.ContainsFunc(slices.Concat(o.Function.Params, o.Function.Results), isNetwork)
		}
		return o != nil && o.Domain != nil && isNetwork(o.Domain.Base)
	})
}
