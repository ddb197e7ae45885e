package physical

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// TabletWrite stages its input in the tablets of one worker, as part of the query's transaction. The
// input has the columns of Table. The output is one row of WriteSchema for each tablet that gets rows.
type TabletWrite struct {
	Table  *catalog.Table
	Tablet catalog.TabletID
	// MaxRows and MaxBytes bound the input; 0 is no bound. An operator that reaches a
	// bound stages nothing and reports no segments.
	MaxRows, MaxBytes uint64
	// Group is set if the rows are divided among several tablets. Tablet is then the first.
	Group *WriteGroup
}

// WriteGroup is the tablets of a TabletWrite that has several.
type WriteGroup struct {
	Tablets []catalog.TabletID
	// RunRows is how many consecutive rows go to one tablet of a keyless table.
	RunRows uint32
	// InOrder gives each tablet one run, and the last one the rest.
	InOrder bool
}

func (*TabletWrite) streams() (int, *arrow.Schema) { return 1, WriteSchema() }

// NewTablet stands for the tablet of a table that does not exist yet. Only plans for
// EXPLAIN have it.
const NewTablet catalog.TabletID = math.MaxInt64

// WriteSchema returns the output schema of a TabletWrite.
func WriteSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{
		{Name: "tablet", Type: catalog.BigInt}, {Name: "rows", Type: catalog.BigInt}, {Name: "segments", Type: catalog.BigInt},
	}, nil)
}
