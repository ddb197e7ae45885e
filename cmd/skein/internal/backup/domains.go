package backup

import (
	"slices"

	"skein/catalog"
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
func sameDomain(a, b *catalog.Object) bool {
	if a == nil || b == nil || a.Domain == nil || b.Domain == nil {
		return a == b
	}
	x, y := &a.Domain.Base, &b.Domain.Base
	return catalog.QualifiedTypeName(x.Type) == catalog.QualifiedTypeName(y.Type) && x.MaxLength == y.MaxLength && x.Declared == y.Declared &&
		x.Nullable == y.Nullable && sameDomain(x.Domain, y.Domain) && slices.EqualFunc(a.Domain.Checks, b.Domain.Checks, sameCheck)
}

func sameCheck(a, b catalog.Check) bool {
	return a.Expr == b.Expr && a.Zone == b.Zone && a.NumericRules == b.NumericRules && a.NotValid == b.NotValid &&
		slices.EqualFunc(a.Calls.All(), b.Calls.All(), func(f, g *catalog.Object) bool { return f.Function.StandsFor(g.Function) })
}
