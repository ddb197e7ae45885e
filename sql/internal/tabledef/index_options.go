package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
)

// indexOptions returns the options of a CREATE INDEX. Until the upgrade is finalized, it only checks them.
func (c *creation) indexOptions(stmt *pgquery.IndexStmt) (catalog.IndexOptions, error) {
	var included []string
	for _, n := range stmt.IndexIncludingParams {
		if err := c.OnlyFields(n.GetIndexElem(), "name", "ordering", "nulls_ordering"); err != nil {
			return catalog.IndexOptions{}, c.Unsupported(-1, "anything but a column name in INCLUDE")
		}
		included = append(included, n.GetIndexElem().Name)
	}
	o, err := c.constraintOptions(included, stmt.Options, -1)
	if err != nil || !querybind.Declares(c.lookup) {
		return o, err
	}
	for _, n := range stmt.IndexParams {
		o.Keys = append(o.Keys, keyOptions(n.GetIndexElem()))
	}
	// PostgreSQL could not restore any other kind of index with the hash method.
	if stmt.AccessMethod == "hash" && !stmt.Unique && len(o.Keys) == 1 && o.Include == nil && !o.Keys[0].Descending && !o.Keys[0].NullsFirst {
		o.Method = stmt.AccessMethod
	}
	if !slices.ContainsFunc(o.Keys, func(k catalog.KeyOptions) bool { return k != catalog.KeyOptions{} }) {
		o.Keys = nil
	}
	return o, nil
}

func keyOptions(elem *pgquery.IndexElem) catalog.KeyOptions {
	k := catalog.KeyOptions{Descending: elem.Ordering == pgquery.SortByDir_SORTBY_DESC, Collation: collationName(elem.Collation)}
	k.NullsFirst = elem.NullsOrdering == pgquery.SortByNulls_SORTBY_NULLS_FIRST || k.Descending && elem.NullsOrdering != pgquery.SortByNulls_SORTBY_NULLS_LAST
	// PostgreSQL does not show a default class.
	if names := syntax.Strings(elem.Opclass); len(names) > 0 && !slices.Contains([]string{"text_ops", "bpchar_ops"}, names[len(names)-1]) {
		k.Class = names[len(names)-1]
	}
	return k
}

// constraintOptions returns the options that a UNIQUE constraint can have too: INCLUDE and WITH.
func (c *creation) constraintOptions(included []string, with []*pgquery.Node, location int32) (o catalog.IndexOptions, err error) {
	for _, name := range included {
		at, err := c.ordinal(name, location)
		if err != nil {
			return o, err
		}
		o.Include = append(o.Include, c.table.ColumnID(at))
	}
	for _, n := range with {
		if def := n.GetDefElem(); def.Defname != obsoleteIndexParameter {
			o.Storage = append(o.Storage, parameterText(def))
		}
	}
	if !querybind.Declares(c.lookup) {
		o = catalog.IndexOptions{}
	}
	return o, c.IndexOptions(with)
}
