package backup

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/internal/types/fixednumeric"
)

func hasNumerics(c *metastore.MetaSnapshot) bool {
	return staging.HasNumerics(slices.Concat(c.Tables, c.Views), c.Objects)
}

// withNumerics returns a manifest with the catalog that finalizing its cluster would have given, if the target is finalized.
// The files keep their decimals, which an ingest converts. m does not change, because a replay needs the files' types.
func withNumerics(m *manifest, target compat.Cluster) *manifest {
	// The catalog of a moment has the version of its base backup, which may be older than the finalization.
	converted := m.Catalog.Compatibility.Open(compat.Numerics) || hasNumerics(m.Catalog)
	if converted || !target.Open(compat.Numerics) {
		return m
	}
	out, c, changed := *m, *m.Catalog, convertedTables{}
	c.Tables = mapped(c.Tables, changed.convert)
	c.Tables, c.Views, c.Objects = mapped(c.Tables, changed.relation), mapped(c.Views, changed.relation), mapped(c.Objects, changed.object)
	out.Catalog = &c
	return &out
}

func mapped[T any](list []T, f func(T) T) []T {
	list = slices.Clone(list)
	for i := range list {
		list[i] = f(list[i])
	}
	return list
}

// convertedTables has the tables that have got numerics, and passes their types on to the stored queries that read them.
type convertedTables map[catalog.TableID]*catalog.Table

func (c convertedTables) convert(old *catalog.Table) *catalog.Table {
	t := fixednumeric.Table(old, fixednumeric.IsPlain)
	if t != old {
		c[t.ID] = t
	}
	return t
}

func (c convertedTables) query(v *catalog.View) *catalog.View {
	for _, source := range v.Sources {
		if t := c[source.Table]; t != nil {
			v = cmp.Or(v.Retyped(t), v)
		}
	}
	return v
}

func (c convertedTables) relation(t *catalog.Table) *catalog.Table {
	if t = new(*t); t.View != nil {
		t.View = c.query(t.View)
	}
	if t.RowSecurity != nil {
		t.RowSecurity = new(*t.RowSecurity)
		t.RowSecurity.Policies = mapped(t.RowSecurity.Policies, func(p catalog.Policy) catalog.Policy { return p.MapConditions(c.query) })
	}
	return t
}

func (c convertedTables) object(o *catalog.Object) *catalog.Object {
	if o.Function == nil {
		return fixednumeric.Domain(o)
	}
	out, f := *o, *o.Function
	f.Body, out.Function = *c.query(&f.Body), &f
	return &out
}
