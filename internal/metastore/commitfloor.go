package metastore

import (
	"slices"
	"sync/atomic"

	"skein/catalog"
)

// CommitFloor keeps the commits of one clock above the definitions of their tables. A definition may commit ahead of
// the clocks. A row below it could have a column, an enum label or a value that its table did not allow yet.
//
// The zero value is ready, and is safe for concurrent use.
type CommitFloor struct {
	passed atomic.Pointer[passedVersion]
}

// passedVersion is a metadata version whose timestamp the clock has passed.
type passedVersion struct {
	version uint64
	objects []*catalog.Object
}

// For returns a timestamp that the clock must observe before a write to a table commits, or 0. A change of another
// table rarely advances the clock, because that would lengthen the commit wait.
func (f *CommitFloor) For(s *MetaSnapshot, id catalog.TableID, now func() uint64) uint64 {
	passed := f.passed.Load()
	if passed != nil && s.Version <= passed.version {
		return 0
	}
	if s.Timestamp < now() {
		f.passed.CompareAndSwap(passed, &passedVersion{s.Version, s.Objects})
		return 0
	}
	if t := VisibleTable(s, id); t != nil && t.Temporary == nil && (passed == nil || passed.precedes(s, t)) {
		return s.Timestamp
	}
	return 0
}

// precedes reports whether a table or one of its types has changed after the version.
func (p *passedVersion) precedes(s *MetaSnapshot, t *catalog.Table) bool {
	changed := func(id catalog.ObjectID) bool {
		was, known := objectList.Find(p.objects, id)
		now := s.Object(id)
		return now != nil && (!known || was.Revision != now.Revision)
	}
	for _, e := range catalog.EnumsOf(t.Columns) {
		if changed(catalog.ObjectID(e.Object)) {
			return true
		}
	}
	return t.Version > p.version || slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return changed(c.DomainID()) })
}
