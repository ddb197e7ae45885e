package lake

import (
	"context"
	"errors"
	"slices"
)

// BatchFiles is how many files a format tests at a time.
const BatchFiles = 1024

// Selection chooses the files of a scan. The zero value chooses all.
type Selection struct {
	// Filter reports for each file whether the scan may need one of its rows. It reads only
	// Constants and Bounds, so a file can stand for a whole partition or manifest. It is nil,
	// or safe for concurrent use.
	Filter func([]DataFile) []bool
	// ID is 0, or equal only for selections with the same fields, Filter, Columns and Counts.
	ID uint64
	// Cache may be nil.
	Cache *Cache
	// Columns has the ids of the columns that the scan returns, or is nil for all.
	Columns map[int32]bool
	// AllDeletes lists deletes as release 0.3 did: a data file also gets the equality deletes that their bounds rule
	// out, and its own position deletes are numbered before those of its partition.
	AllDeletes bool
	Demand
}

// Demand describes what a large scan needs, so that fewer files can serve it, and how many files it may have.
type Demand struct {
	// Counts says that nothing reads the values of the columns, which may then be NULL.
	Counts bool
	// Rows, if positive, means that any Rows rows suffice, as under a LIMIT.
	Rows int64
	// Merges lets one file represent many whose rows follow from the metadata. The scan must not open that file.
	Merges bool
	// MaxFiles may raise the package's MaxFiles.
	MaxFiles int
}

// Reads reports whether the scan has a use for the bounds of a column.
func (s Selection) Reads(id int32) bool { return !s.Counts && (s.Columns == nil || s.Columns[id]) }

// Keeps applies the Filter.
func (s Selection) Keeps(files []DataFile) []bool {
	if s.Filter == nil || len(files) == 0 {
		return slices.Repeat([]bool{true}, len(files))
	}
	return s.Filter(files)
}

// Select returns the snapshot with at least the files of a selection.
func (s *Snapshot) Select(ctx context.Context, by Selection) (*Snapshot, error) {
	if s.List == nil {
		return s, nil
	}
	out := *s
	out.List = nil
	err := s.List(ctx, by, &out)
	if errors.Is(err, errEnough) {
		out.Skipped, err = max(out.Skipped, int(s.Estimate.Files)-len(out.Files)), nil
	}
	return &out, err
}
