package backup

import (
	"context"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// detachRollup marks the staged definition of a rollup that will read the present rows of a table. Its boundary is that
// of the backup, and the table may since have lost rows of later periods.
func detachRollup(r *restore, v *catalog.Table, staged *catalog.View) {
	readsPresentRows := func(t *catalog.Table) bool { return r.placed[t.ID] == nil && metastore.Reads(r.source, v, t.ID) }
	if v.HasFrozenPeriods() && slices.ContainsFunc(r.source.Tables, readsPresentRows) {
		staged.Refresh = new(*staged.Refresh)
		staged.Refresh.Freeze.Detached, staged.Refresh.Freeze.Copy = true, r.Into != ""
	}
}

// dropHeldTTLs removes the ttl of the tables that a rollup reads, for a restore into another schema, and returns those
// tables. No rollup delays the expiry of such a copy, so it would lose the rows of the open periods at once.
func dropHeldTTLs(r *restore) map[catalog.TableID]bool {
	held, source := map[catalog.TableID]bool{}, r.manifest.Catalog
	if r.Into == "" {
		return held
	}
	rollups := slices.DeleteFunc(slices.Clone(source.Tables), func(t *catalog.Table) bool { return !t.IsRollup() })
	for _, t := range source.Tables {
		if t.TTL != nil && slices.ContainsFunc(rollups, func(v *catalog.Table) bool { return metastore.Reads(source, v, t.ID) }) {
			t.TTL, held[t.ID] = nil, true
		}
	}
	return held
}

// checkFrozenPeriods refuses to replace a rollup with a relation that lacks some of its frozen periods.
func checkFrozenPeriods(r *restore, replacement map[catalog.TableID]catalog.TableID) error {
	for _, t := range r.old {
		if !t.HasFrozenPeriods() {
			continue
		}
		if by := r.source.Relation(replacement[t.ID]); by == nil || by.Freeze().Before.Before(t.Freeze().Before) {
			return sqlstate.New(sqlstate.ObjectNotInState, "nothing was restored, because %s has frozen periods that the backup lacks", t.QualifiedName()).
				WithHint("Copy the rows that you need into a table, and drop the view first. Or restore beside it with --table and --into.")
		}
	}
	return nil
}

// recheckFrozenPeriods fails if a replaced view has frozen further periods since the restore began. The swap has locked it by now.
func recheckFrozenPeriods(ctx context.Context, r *restore) error {
	if !slices.ContainsFunc(r.old, func(t *catalog.Table) bool { return t.View != nil }) { // A view can become a rollup meanwhile.
		return nil
	}
	var now *metastore.MetaSnapshot
	if err := r.inSession(ctx, func(c *client.Client) (err error) { now, err = dumpCatalog(ctx, c); return err }); err != nil {
		return err
	}
	for _, t := range r.old {
		if present, ok := now.TableNamed(t.Schema, t.Name); ok && present.Freeze().Before.After(t.Freeze().Before) {
			return sqlstate.New(sqlstate.ObjectNotInState, "%s has frozen further periods during the restore", t.QualifiedName()).
				WithHint("Copy the rows that you need into a table, and drop the view first.")
		}
	}
	return nil
}

// dropRollups drops the rollups among the replaced relations by name, because no CASCADE drops them.
func dropRollups(s *script, replaced []*catalog.Table) {
	var names []string
	for _, t := range replaced {
		if t.IsRollup() {
			names = append(names, qualified(t.Schema, t.Name))
		}
	}
	if names != nil {
		s.add("DROP MATERIALIZED VIEW IF EXISTS %s CASCADE", strings.Join(names, ", "))
	}
}

// isDashboardView reports whether the definition of a relation needs the gate compat.DashboardViews.
func isDashboardView(t *catalog.Table) bool {
	return t.IsRollup() || t.KeepsOnlyZone() || t.View != nil && t.View.SourcesRetyped
}
