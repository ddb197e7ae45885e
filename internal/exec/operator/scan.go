package operator

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/pathscan"
	"skein/planner"
)

// PathReader is a TableReader that can read paths of jsonb as columns.
type PathReader interface {
	// OpenPathScan is OpenScan for the columns of scan.Read.
	OpenPathScan(ctx context.Context, scan pathscan.Scan, parallelism int) ([]Operator, error)
}

// SkippingScan is one part of a scan that can skip blocks of rows by their bounds. Its methods are
// called before the first Next of any part. Columns are ordinals of its output.
type SkippingScan interface {
	Operator
	// SkipUnless lets the part skip a block if mayHold is false for the bounds of an integer
	// column, or if the column is all NULL there.
	SkipUnless(column int, mayHold func(low, high int64) bool)
	// SkipUnlessAmong lets the part skip a block in which a column has none of some values. keys
	// returns their key encodings, or nil while any value is wanted.
	SkipUnlessAmong(column int, keys func() [][]byte)
}

// KeyedScan is one part of a scan that can find rows through an index.
type KeyedScan interface {
	SkippingScan
	// SkipUnlessKeyAmong lets the part skip a row unless some of its columns equal those of a row that keys returns.
	// keys returns nil while any row is wanted.
	SkipUnlessKeyAmong(columns []int, keys func() []*columnar.Batch)
}

// KeyedScanBelow is ScanBelow for a KeyedScan.
func KeyedScanBelow(op Operator, col int) (KeyedScan, int) {
	if compact, ok := op.(*compactOp); ok { // A join coalesces its probe batches.
		op = compact.input
	}
	return scanBelow[KeyedScan](op, col)
}

// Scan is one part of a tablet scan that can use its segments' metadata in further ways.
type Scan interface {
	SkippingScan
	// ReadBestFirst makes all parts begin with the blocks that sort first by some keys. If bound is not nil, they may
	// skip a block that sorts wholly after a row. bound returns the key encoding of each of that row's keys, or nil.
	ReadBestFirst(keys []planner.SortKey, bound func() [][]byte)
	// Summarize takes the segments for which the metadata has all the statistics out of
	// the scan. For each statistic it returns one constant per such segment.
	Summarize(statistics []Statistic) [][]*columnar.Vector
}

// FilterOnlyScan is a part of a tablet scan that can do without the values of its stored columns.
type FilterOnlyScan interface {
	// OnlyFilters says that only the scan's filter reads those columns. All parts may then return
	// other values, for which the filter has the same result. It is called before the first Next.
	OnlyFilters(*planner.TabletScan) error
}

// LengthsOnlyScan is a part of a tablet scan that knows the lengths of strings without decoding them.
type LengthsOnlyScan interface {
	// OnlyLengths says that nothing reads the bytes of a column's strings. All parts may then return other strings of the
	// same lengths. It is called before the first Next.
	OnlyLengths(column int)
}

// SpillingScan is a part of a file scan whose parts share state that may spill.
type SpillingScan interface {
	// SpillWith gives all parts their budget and spill space. It is called on one of them, before the first Next.
	SpillWith(*Env)
}

// CountingScan is a part of a file scan that can count rows without reading them.
type CountingScan interface {
	// OnlyCounts says that nothing reads the part's columns, which may then be NULL. It is called before the first Next.
	OnlyCounts()
}

// Statistic is the count, min or max of a column. Column -1 counts rows.
type Statistic struct {
	Func   planner.AggFunc
	Column int
}

// ScanBelow returns the scan from which op only filters and projects rows, and the
// scan's column that becomes col. It returns nil if there is none.
func ScanBelow(op Operator, col int) (Scan, int) { return scanBelow[Scan](op, col) }

func scanBelow[S SkippingScan](op Operator, col int) (none S, _ int) {
	switch op := op.(type) {
	case S:
		return op, col
	case *filterOp:
		return scanBelow[S](op.input, col)
	case *splitOp:
		return scanBelow[S](op.input, col)
	case *meterOp:
		return scanBelow[S](op.input, col)
	case *joinFilterOp:
		return scanBelow[S](op.input, col)
	case *projectOp:
		if op.exprs[col] == nil {
			return scanBelow[S](op.input, op.direct[col])
		}
	}
	return none, 0
}
