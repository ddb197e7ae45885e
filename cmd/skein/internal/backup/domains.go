package backup

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// domainMembers lists the domains among some objects, and the functions that they call.
func domainMembers(objects []*catalog.Object) (ids []catalog.TableID) {
	for _, o := range objects {
		if o.Domain != nil {
			ids = append(append(ids, catalog.TableID(o.ID)), called(o.DomainTable())...)
		}
	}
	return ids
}

// sameDomain reports whether two objects of different catalogs are both nil, or are domains that allow the same values.
// A restore checks no rows, so it can use only such a domain of the target.
// An enum type of a may be a copy in the schema into.
func sameDomain(a, b *catalog.Object, into string) bool {
	if a == nil || b == nil || a.Domain == nil || b.Domain == nil {
		return a == b
	}
	x, y := &a.Domain.Base, &b.Domain.Base
	copied := coltype.MapEnums(y.Type, func(t *coltype.EnumType) arrow.DataType {
		return coltype.NewEnum(t.Object, cmp.Or(into, t.Schema), t.TypeName, t.Values)
	})
	name := catalog.QualifiedTypeName(x.Type)
	return (name == catalog.QualifiedTypeName(y.Type) || name == catalog.QualifiedTypeName(copied)) && x.MaxLength == y.MaxLength && x.Declared == y.Declared &&
		x.Nullable == y.Nullable && sameDomain(x.Domain, y.Domain, into) && slices.EqualFunc(a.Domain.Checks, b.Domain.Checks, sameCheck)
}

func sameCheck(a, b catalog.Check) bool {
	return a.Expr == b.Expr && a.Zone == b.Zone && a.NumericRules == b.NumericRules && a.NotValid == b.NotValid &&
		slices.EqualFunc(a.Calls.All(), b.Calls.All(), func(f, g *catalog.Object) bool { return f.Function.StandsFor(g.Function) })
}
