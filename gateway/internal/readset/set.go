package readset

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

const (
	// maxReadBytes bounds the conditions of one Read. It holds about 700 lookups by an integer key.
	maxReadBytes = 128 << 10
	// maxSetBytes bounds the conditions of a Set.
	maxSetBytes = 4 << 20
)

// Set is the reads of one transaction. The zero value is empty. It is not safe for concurrent use.
type Set struct {
	reads []*Read
	bytes int
}

// Read is what a transaction has read from one version of a table, at one snapshot.
type Read struct {
	Table    *catalog.Table
	Snapshot uint64

	// A row was read if it meets one of the conditions. They name columns by their ordinals in Table.
	conditions []planner.Expr
	whole      bool // all rows were read, and there are no conditions
	bytes      int
}

// Add records a read of the rows that meet a condition, or of all rows if it is nil. See OfScan and OfKeys.
func (s *Set) Add(table *catalog.Table, snapshot uint64, condition planner.Expr) {
	r := s.readOf(table, snapshot)
	if r.covers(condition) {
		return
	}
	others := s.bytes - r.bytes
	limit := min(maxReadBytes, maxSetBytes-others)
	r.add(condition)
	if r.bytes > limit {
		r.replace(enclosingRanges(r.conditions))
	}
	if r.bytes > limit {
		r.replace(nil)
	}
	s.bytes = others + r.bytes
}

// readOf returns the Read of a table at a snapshot, which it adds if there is none.
func (s *Set) readOf(table *catalog.Table, snapshot uint64) *Read {
	for _, r := range slices.Backward(s.reads) {
		if r.Table.ID == table.ID && r.Table.Version == table.Version && r.Snapshot == snapshot {
			return r
		}
	}
	r := &Read{Table: table, Snapshot: snapshot}
	s.reads = append(s.reads, r)
	return r
}

// Reads returns the reads in the order in which they began. The caller must not change them.
func (s *Set) Reads() []*Read { return s.reads }

// Has reports whether a table was read.
func (s *Set) Has(id catalog.TableID) bool {
	return slices.ContainsFunc(s.reads, func(r *Read) bool { return r.Table.ID == id })
}

// Truncate keeps only the first n of Reads.
func (s *Set) Truncate(n int) {
	for _, r := range s.reads[n:] {
		s.bytes -= r.bytes
	}
	s.reads = slices.Delete(s.reads, n, len(s.reads))
}

// covers reports whether a condition obviously adds no row.
func (r *Read) covers(condition planner.Expr) bool {
	if r.whole || condition == nil {
		return r.whole
	}
	return slices.ContainsFunc(r.conditions, func(known planner.Expr) bool { return planner.EqualExpr(known, condition) })
}

func (r *Read) add(condition planner.Expr) {
	if condition == nil {
		r.conditions, r.bytes, r.whole = nil, 0, true
		return
	}
	r.conditions = append(r.conditions, condition)
	r.bytes += sizeOf(condition)
}

// replace puts a condition in the place of all others, which must imply it.
func (r *Read) replace(condition planner.Expr) {
	r.conditions, r.bytes = nil, 0
	r.add(condition)
}

// FirstChange returns a query that has a row if one of the rows that were read has been inserted or deleted after the
// snapshot, up to a timestamp. An update is both. The snapshot and the timestamp must each end a microsecond.
func (r *Read) FirstChange(upTo uint64) planner.Node {
	scan := &planner.Scan{Table: r.Table.At(upTo).ChangesSince(r.Snapshot), Alias: r.Table.Name}
	if r.whole {
		return &planner.Limit{Input: scan, Limit: 1}
	}
	wasRead := planner.Or(r.conditions...)
	scan.Projection = planner.ColumnsOf(wasRead, len(r.Table.Columns))
	wasRead = renumber(wasRead, func(ordinal int) int { return slices.Index(scan.Projection, ordinal) })
	// A row on which a condition fails would have failed the read, so it counts as a change.
	return &planner.Limit{Input: &planner.Filter{Input: scan, Predicate: planner.Tolerate(wasRead)}, Limit: 1}
}
