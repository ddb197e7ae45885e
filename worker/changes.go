package worker

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sql"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// deletions are the rows that a write deletes on their way into lists. Lists
// are staged by the goroutine that receives: a list is small and its rows
// arrive far faster than they are read elsewhere.
type deletions struct {
	pending []uint64
	lists   uint32 // staged
}

// deleteListRows is how many rows a staged list has at most.
const deleteListRows = storage.MaxDeleteRows / 2

// rowIDSchema is what a stream of rows to delete holds.
func rowIDSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: planner.RowIDName, Type: catalog.BigInt}}, nil)
}

// addDeletes takes a range of a batch of row ids, and stages full lists of them.
func (w *write) addDeletes(batch *columnar.Batch, from, to int) error {
	v, err := batch.Cols[0].Flatten()
	if err != nil {
		return err
	}
	ids := columnar.Values[uint64](v)[from:to]
	for len(ids) > 0 {
		n := min(len(ids), deleteListRows-len(w.deletes.pending))
		w.deletes.pending, ids = append(w.deletes.pending, ids[:n]...), ids[n:]
		if len(w.deletes.pending) == deleteListRows {
			if err := w.stageList(); err != nil {
				return err
			}
		}
	}
	return nil
}

// stageDeletes stages what rows to delete are left, those that came in the
// header included.
func (w *write) stageDeletes() error {
	w.deletes.pending = append(w.deletes.pending, w.deleted...)
	return w.stageList()
}

func (w *write) stageList() error {
	if len(w.deletes.pending) == 0 {
		return nil
	}
	if err := w.lockRows(w.deletes.pending); err != nil {
		return err
	}
	w.touched = true
	err := w.propose(w.ctx, storage.StageDelete{
		Txn: w.header.GetTransactionId(), Seq: w.deletes.lists, Snapshot: w.header.GetSnapshot(), Rows: w.deletes.pending,
	})
	w.deletes.lists++
	w.deletes.pending = w.deletes.pending[:0:0]
	return err
}

// conflictMode is what a write wants done with rows whose key is taken.
func conflictMode(header *pb.WriteHeader) storage.ConflictMode {
	switch header.GetOnConflict() {
	case pb.WriteHeader_IGNORE:
		return storage.OnConflictIgnore
	case pb.WriteHeader_REPLACE:
		return storage.OnConflictReplace
	}
	return storage.OnConflictError
}

// changesOf is what a commit did, nil for other results.
func changesOf(r storage.Result) *pb.Changes {
	if r.Outcome != storage.Committed {
		return nil
	}
	return &pb.Changes{Inserted: r.Inserted, Replaced: r.Replaced, Ignored: r.Ignored, Deleted: r.Deleted}
}

// defaultsOf answers the values of columns in rows that are older than the
// columns. A default that cannot be read fails the scan's decoding of those
// rows, not of others; it was checked when the column was added.
func defaultsOf(ctx context.Context, table *catalog.Table) func(column int) *columnar.Vector {
	return func(column int) *columnar.Vector {
		v, err := defaultOf(ctx, &table.Columns[column])
		if err != nil {
			return nil
		}
		return v
	}
}

// ColumnDefault is storage.Options.DefaultOf: what a column reads as in rows
// that are older than the column.
func ColumnDefault(table *catalog.Table, column int) (*columnar.Vector, error) {
	return defaultOf(context.Background(), &table.Columns[column])
}

// ComputedKeys is storage.Options.ComputedKeys: the keys of a table's partial and expression indexes.
func ComputedKeys(table *catalog.Table) ([]storage.ComputedKey, error) {
	return pushdown.ComputedKeys(table, ColumnDefault)
}

// defaultOf evaluates a column's MissingValue to a constant vector, nil for none.
func defaultOf(ctx context.Context, c *catalog.Column) (*columnar.Vector, error) {
	if c.MissingValue() == "" {
		return nil, nil
	}
	e, err := sql.Default(ctx, &catalog.Column{Name: c.Name, Type: c.Type, Default: c.MissingValue()})
	if err != nil {
		return nil, err
	}
	eval, err := exec.Compile(e, arrow.NewSchema(nil, nil))
	if err != nil {
		return nil, err
	}
	v, err := eval.Eval(&columnar.Batch{Len: 1})
	if err != nil {
		return nil, err
	}
	return v.Clone(), nil
}
