package backup

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/sql/bind"
)

// The functions of a live default may read tables, even its own. Like policies, such defaults are therefore left out of
// the dependency order, and restored after all functions.

// defaultNeeds lists the functions that the live defaults of a table name.
func defaultNeeds(t *catalog.Table) (ids []catalog.TableID) {
	for _, c := range t.Callers() {
		for _, o := range c.Named {
			if c.Live {
				ids = append(ids, catalog.TableID(o.ID))
			}
		}
	}
	return ids
}

// dropLostDefaults removes the live defaults of t that call a lost function.
func dropLostDefaults(t *catalog.Table, lost func(catalog.TableID) bool, note func(string, ...any)) {
	t.Columns = slices.Clone(t.Columns)
	for _, c := range t.Callers() {
		if at := slices.IndexFunc(c.Named, func(o *catalog.Object) bool { return lost(catalog.TableID(o.ID)) }); c.Live && at >= 0 {
			note("%s of %s is left out, because it needs %s, which is left out", c, described(t), c.Named[at])
			c.Column.SetDefault("")
		}
	}
}

// postponeDefaults removes from a table's request the defaults that defineLiveDefaults restores.
func postponeDefaults(t *catalog.Table) {
	for _, c := range t.Callers() {
		if c.Live && len(c.Named) > 0 {
			c.Column.SetDefault("")
		}
	}
}

// defineLiveDefaults completes the staged tables once all functions exist.
func defineLiveDefaults(ctx context.Context, r *restore) error {
	for _, t := range r.tables {
		if defaultNeeds(t) == nil {
			continue
		}
		dropLostDefaults(t, func(id catalog.TableID) bool { return r.excluded[id] || r.skipped[id] != "" }, r.note)
		if err := call(ctx, r.client, bind.StageDefinition, t, r.request(t)); err != nil {
			return err
		}
	}
	return nil
}
