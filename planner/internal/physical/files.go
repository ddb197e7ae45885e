package physical

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// FileScan reads parts of files: the Projection columns, filtered by Filter (over the
// projected columns; nil for none). It can run on any worker.
type FileScan struct {
	// Schema has all columns of the file set, with public types.
	Schema     *arrow.Schema
	Projection []int
	Filter     logical.Expr
	// Files has the parts that this fragment reads. It is empty if all parts are pruned.
	Files []logical.File
	// PacksPaths has the paths of the files compressed on the wire.
	PacksPaths bool
	// Summary is for EXPLAIN, and is not sent to workers.
	Summary *FileScanSummary
	// InOrder says that the fragment keeps the rows in the order of the files.
	InOrder bool
}

func (s *FileScan) streams() (int, *arrow.Schema) { return 0, s.Output() }

func (s *FileScan) exprs() []logical.Expr { return logical.Optional(s.Filter) }

func (s *FileScan) with(exprs []logical.Expr) Operator {
	out := *s
	out.Filter = logical.Sole(exprs)
	return &out
}

// Output returns the projected columns.
func (s *FileScan) Output() *arrow.Schema {
	return arrow.NewSchema(logical.SelectFields(s.Schema.Fields(), s.Projection), nil)
}

// FileScanSummary is what all fragments of a scan read together.
type FileScanSummary struct {
	Set                         *logical.FileSet
	FilesRead, Parts, PartsRead int
}

// firstSlot begins the tablet ids that stand for worker slots. No tablet has such an id.
const firstSlot catalog.TabletID = 1 << 62

// Slot returns the id that stands for worker slot i. A fragment that reads files, or the
// rows of such a fragment, is assigned to a slot instead of a tablet. The coordinator maps
// consecutive slots to different workers.
func Slot(i int) catalog.TabletID { return firstSlot + catalog.TabletID(i) }

// Slot returns the worker slot of an assignment, if it has one.
func (a Assignment) Slot() (int, bool) {
	return int(a.Tablet - firstSlot), a.Tablet >= firstSlot && a.Tablet != NewTablet
}
