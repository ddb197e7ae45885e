package worker

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/planner"
	"skein/storage"
)

// deletions buffers the ids of the rows that a write deletes, until they are staged as a list. The receiving goroutine
// stages the lists itself, because a list is small and is staged much faster than the scan produces its ids.
type deletions struct {
	pending []uint64
	lists   uint32 // number of lists staged
}

// deleteListRows is how many rows a staged list has at most.
const deleteListRows = storage.MaxDeleteRows / 2

// rowIDSchema is the schema of a stream of row ids to delete.
func rowIDSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: planner.RowIDName, Type: catalog.BigInt}}, nil)
}

// rowSetSchema is the schema of a stream of encoded sets of row ids to delete.
func rowSetSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: planner.RowIDName, Type: arrow.BinaryTypes.Binary}}, nil)
}

// addDeleteSets takes a range of a batch of encoded sets, and stages each as a list.
func (w *write) addDeleteSets(batch *columnar.Batch, from, to int) error {
	for row := from; row < to; row++ {
		encoded := batch.Cols[0].BytesAt(row)
		set, why := rowid.DecodePiece(encoded)
		if why != nil {
			return why
		}
		if err := w.lockSet(&set); err != nil {
			return err
		}
		if err := w.proposeList(storage.StageDelete{Set: encoded}); err != nil {
			return err
		}
	}
	return nil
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

// stageDeletes stages the remaining row ids, including those in the header.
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
	rows := w.deletes.pending
	w.deletes.pending = nil
	return w.proposeList(storage.StageDelete{Rows: rows})
}

// proposeList stages the rows of a command as the next list.
func (w *write) proposeList(c storage.StageDelete) error {
	c.Txn, c.Seq, c.Snapshot = w.header.GetTransactionId(), w.deletes.lists, w.header.GetSnapshot()
	w.touched = true
	w.deletes.lists++
	return w.propose(w.ctx, c)
}
