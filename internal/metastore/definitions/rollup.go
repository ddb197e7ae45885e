package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/staging"
	"skein/sqlstate"
)

// spareRollups refuses to drop some objects with their dependents if that takes the frozen periods of a rollup, which
// UNDROP cannot bring back. A statement may drop a rollup that it has named, or whose schema it has named.
func spareRollups(s *Set, dropping, named []ref) *sqlstate.Error {
	for _, r := range s.withDependents(dropping...) {
		if r.kind != relationKind {
			continue
		}
		t := s.tables.Relation(catalog.TableID(r.id))
		if t == nil || !t.HasFrozenPeriods() || staging.IsSchema(t.Schema) {
			continue
		}
		if !slices.Contains(named, r) && !slices.Contains(named, schemaRef(t.Schema)) {
			return sqlstate.New(sqlstate.DependentObjects, "CASCADE does not drop %s, because it has frozen periods", s.describe(r)).
				WithHint("Copy the rows that you need into a table, and drop the view by its name.")
		}
	}
	return nil
}
