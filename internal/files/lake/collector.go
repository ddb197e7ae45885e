package lake

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"skein/sqlstate"
)

const (
	// maxBounds limits the Bounds of all selected files. Further files are kept without bounds.
	maxBounds = 500_000
	// plainFiles is how many files a scan gets before its Demand is applied. A small scan thus has work for all cores,
	// and its first rows do not depend on its LIMIT.
	plainFiles = 1024
	// maxMergedRows bounds the rows of a merged file, so that the work can still be divided.
	maxMergedRows = 1 << 30
)

// errEnough ends a listing that has the rows of its Demand.
var errEnough = errors.New("enough files are listed")

// Collector takes the files that a format has selected, and bounds their memory.
type Collector struct {
	table   string
	by      Selection
	into    *Snapshot
	columns []int32
	bounds  int
	rows    int64          // that certainly exist
	merged  map[string]int // positions in into.Files, by the values of the columns
	key     []byte
}

// NewCollector returns a Collector that fills in the Files of a table's snapshot.
func NewCollector(table string, by Selection, into *Snapshot) *Collector {
	return &Collector{table: table, by: by, into: into, columns: slices.Collect(maps.Keys(by.Columns)), merged: map[string]int{}}
}

// Add takes a file with all its deletes. Snapshot.List must return its error.
func (c *Collector) Add(f DataFile) error {
	large := len(c.into.Files) >= plainFiles
	if large && c.by.Rows > 0 && c.rows >= c.by.Rows {
		return errEnough
	}
	rows := f.certainRows()
	c.rows += rows
	if large && rows > 0 && c.describe(&f) {
		if at, ok := c.merged[string(c.key)]; ok && c.into.Files[at].Rows <= maxMergedRows-rows {
			c.into.Files[at].Rows += rows
			c.into.Files[at].Size += f.Size
			c.into.Skipped++
			return nil
		}
		c.merged[string(c.key)] = len(c.into.Files)
		constants := make(map[int32]Value, len(c.columns))
		for _, id := range c.columns {
			constants[id] = f.Constants[id]
		}
		f = DataFile{File: f.File, Rows: rows, Constants: constants}
	}
	if limit := max(c.by.MaxFiles, MaxFiles); len(c.into.Files) == limit {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the scan of %s needs more than %d data files", c.table, limit).
			WithHint("Compare a partition column with constants, or compact the table.")
	}
	c.bounds += len(f.Bounds)
	if c.bounds > maxBounds {
		f.Bounds = nil
	}
	c.into.Files = append(c.into.Files, f)
	return nil
}

// describe sets c.key to the values that the scan reads in all rows of a file. It reports false
// if the file cannot be merged.
func (c *Collector) describe(f *DataFile) bool {
	c.key = c.key[:0]
	if !c.by.Merges || !c.by.KnowsValues(f) {
		return false
	}
	if !c.by.Counts {
		for _, id := range c.columns {
			c.key = fmt.Appendf(c.key, "%#v,", f.Constants[id])
		}
	}
	return true
}

// KnowsValues reports whether the metadata has all values that the scan reads in a file.
func (s Selection) KnowsValues(f *DataFile) bool {
	for id := range s.Columns {
		if _, constant := f.Constants[id]; !constant {
			return s.Counts
		}
	}
	return s.Columns != nil
}

// certainRows returns the number of live rows, or 0 if the metadata does not determine it.
func (f *DataFile) certainRows() int64 {
	switch {
	case f.Rows < 0, len(f.Positions)+len(f.Equalities) > 0, f.Vector != nil && f.Vector.Rows <= 0:
		return 0
	case f.Vector != nil:
		return max(f.Rows-f.Vector.Rows, 0)
	}
	return f.Rows
}
