package reuse

import (
	"skein/internal/exec/operator"
	"skein/internal/exec/querycache"
	"skein/planner"
)

// Source is a part of a scan that may allow reuse.
type Source interface {
	// Reusable returns the whole scan, or nil if it must not use the cache.
	Reusable() Scan
}

// Scan is a scan whose segments can be read one by one. It is safe for concurrent use once its parts run.
type Scan interface {
	// Cache returns the worker's cache, and the id of the query.
	Cache() (cache *querycache.Cache, query string)
	// Segments lists the segments of which the scan returns every visible row that its filter keeps. It leaves out those
	// with fewer rows to read.
	Segments(leastRows int) []Segment
	// BeforeRead makes every part call a function before it reads a batch. It is called before the first Next.
	BeforeRead(func(Part))
	// Open returns a new part that reads some taken segments. It may skip rows by a further condition on the planned
	// columns, which may be nil.
	Open(segments []Segment, condition planner.Expr) (operator.Operator, error)
	// Prefetch starts to fetch those of some taken segments that are cold.
	Prefetch(segments []Segment)
	// Count adds to the statistics the segments whose states came from the cache, and those that were computed for it.
	Count(reused, stored int)
}

// Segment is an immutable segment at the snapshot of a scan.
type Segment interface {
	// Rows returns how many rows the scan would read of it, and how many it has.
	Rows() (read, stored int)
	// ID numbers the segment within its tablet.
	ID() uint64
	// AppendIdentity appends bytes that are equal for two segments of this process only if they have the same visible rows.
	AppendIdentity(dst []byte) []byte
	// IntegerRange bounds the values that are not NULL in a column of the table, which is stored as an integer.
	IntegerRange(column int) (low, high int64, known bool)
}

// Part is the part of a Scan that is about to read.
type Part interface {
	// Take takes a segment out of the scan. It fails if a part has begun to read it, or another replica does. It also fails
	// if a join's filter or an index lets the scan skip most of the segment.
	Take(Segment) bool
}
