package lakescan

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/lake"
	"skein/internal/files/source"
	"skein/internal/files/zonemap"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Table selects the files of a snapshot for scans. It is immutable.
type Table struct {
	Schema *arrow.Schema // in public types

	id       [sha256.Size]byte // equal for the snapshots of a table that have the same columns
	snapshot *lake.Snapshot
	columns  []field
	cache    *lake.Cache
}

var lastTableID atomic.Uint64

// NewTable checks the columns of a snapshot. It reads no file. The cache may be nil.
func NewTable(snapshot *lake.Snapshot, cache *lake.Cache) (*Table, error) {
	switch n := len(snapshot.Fields); {
	case n == 0:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a table without columns is not supported")
	case n > sql.MaxColumns:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the table has %d columns, but the limit is %d", n, sql.MaxColumns)
	}
	columns, err := resolvedFields(snapshot.Fields)
	if err != nil {
		return nil, err
	}
	identity := []any{snapshot.TableID, snapshot.ByID, columns}
	if snapshot.TableID == "" {
		identity = []any{lastTableID.Add(1)}
	}
	text, err := json.Marshal(identity)
	return &Table{arrow.NewSchema(arrowFields(columns), nil), sha256.Sum256(text), snapshot, columns, cache}, err
}

func resolvedFields(all []lake.Field) ([]field, error) {
	fields, err := fieldsOf(all)
	if err != nil {
		return nil, err
	}
	return fields, resolveTypes(fields)
}

// Select lists the files that may have rows for a filter, which is nil or over the projection.
func (t *Table) Select(ctx context.Context, demand lake.Demand, projection []int, filter planner.Expr) (_ *lake.Snapshot, err error) {
	for _, c := range projection {
		if err := t.snapshot.Fields[c].Refusal; err != nil {
			return nil, err
		}
	}
	by := t.selection(demand, projection)
	by.ID, err = t.selectionID(demand, projection, filter)
	if err != nil {
		return nil, err
	}
	if filter != nil {
		var columns []int
		for _, c := range planner.ColumnsOf(filter, len(projection)) {
			columns = append(columns, projection[c])
		}
		by.Filter = func(files []lake.DataFile) []bool { return t.zones(files, columns).MayMatch(projection, filter) }
	}
	return t.snapshot.Select(ctx, by)
}

func (t *Table) selection(demand lake.Demand, projection []int) lake.Selection {
	by := lake.Selection{Cache: t.cache, Demand: demand, Columns: map[int32]bool{}}
	for _, c := range projection {
		by.Columns[t.columns[c].ID] = true
	}
	return by
}

// A file is split by row groups if it has at least minSplitBytes, and more than 1/maxSplit of the scan's bytes.
const (
	minSplitBytes = 4 << 20
	maxSplit      = 64
)

// Splits returns a test for the files in a result of Select that are too large for one core.
func (t *Table) Splits(selected *lake.Snapshot, demand lake.Demand, projection []int) func(*lake.DataFile) bool {
	by, total := t.selection(demand, projection), int64(0)
	for i := range selected.Files {
		total += max(selected.Files[i].Size, 0)
	}
	return func(f *lake.DataFile) bool {
		return f.Size >= max(minSplitBytes, total/maxSplit) && (len(f.Equalities) > 0 || !by.KnowsValues(f))
	}
}

// Stats estimates the table's statistics from the metadata of all its files.
func (t *Table) Stats(ctx context.Context) (planner.TableStats, error) {
	all, err := t.snapshot.Select(ctx, lake.Selection{Cache: t.cache})
	if err != nil {
		return planner.TableStats{}, err
	}
	return t.zones(all.Files, upTo(len(t.columns))).Stats(), nil
}

// zones returns the bounds of some columns, with one part per file.
func (t *Table) zones(files []lake.DataFile, columns []int) *zonemap.Map {
	zones := zonemap.NewBuilder(t.Schema)
	for i := range files {
		zones.Add(withoutDeleted(&files[i], []source.Part{t.wholeFile(&files[i], columns)}))
	}
	return zones.Finish()
}

// wholeFile returns a file as one part, with the metadata's bounds for some columns.
func (t *Table) wholeFile(f *lake.DataFile, columns []int) source.Part {
	part := source.Part{Rows: f.EstimatedRows(), Bytes: max(f.Size, 0), Bounds: make([]source.Bounds, len(t.columns))}
	for _, c := range columns {
		column := &t.columns[c]
		if value, ok := f.Constants[column.ID]; ok {
			if constant, err := rawValueOf(column.Name, column.typ, value); err == nil { // Plan reports a bad value.
				part.Bounds[c] = constantBounds(column, constant)
			}
		} else if at := slices.IndexFunc(f.Bounds, func(b lake.Bounds) bool { return b.ID == column.ID }); at >= 0 {
			part.Bounds[c] = statedBounds(column, f.Bounds[at])
		}
	}
	return part
}
