package lake

import (
	"context"
	"slices"

	"skein/sqlstate"
)

const (
	// BatchFiles is how many files a format tests at a time.
	BatchFiles = 1024
	// maxBounds limits the Bounds of all selected files. Further files go without theirs.
	maxBounds = 500_000
)

// Selection chooses the files of a scan. The zero value chooses all.
type Selection struct {
	// Filter reports for each file whether the scan may need one of its rows. It reads only
	// Constants and Bounds, so a file can stand for a whole partition or manifest. It is nil,
	// or safe for concurrent use.
	Filter func([]DataFile) []bool
	// Cache may be nil.
	Cache *Cache
}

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
	return &out, s.List(ctx, by, &out)
}

// Quota bounds the memory of the selected files. The zero value is ready for use.
type Quota struct{ files, bounds int }

// Admit counts a file of a table. It may drop the file's bounds.
func (q *Quota) Admit(table string, f *DataFile) error {
	if q.bounds += len(f.Bounds); q.bounds > maxBounds {
		f.Bounds = nil
	}
	if q.files++; q.files > MaxFiles {
		return TooManyFiles(table)
	}
	return nil
}

// TooManyFiles is the error of a selection above MaxFiles.
func TooManyFiles(table string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the scan of %s needs more than %d data files", table, MaxFiles).
		WithHint("Filter by a partition column, or compact the table.")
}
