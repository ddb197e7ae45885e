package worker

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage"
)

// awaitHeldKeys waits for the transactions that hold a key in a range of a batch, and whose primary does not answer. The tablet
// would refuse the write with 40001, which its client would repeat in vain. A write that must not wait only gets the error.
func (w *write) awaitHeldKeys(batch *columnar.Batch, from, to int) error {
	r := w.service.resolver
	unanswered := r.unanswered(w.tablet)
	if len(unanswered) == 0 {
		return nil
	}
	tablet, _ := w.service.node.Tablet(w.tablet)
	stored, ok := tablet.(realTablet)
	if !ok {
		return nil
	}
	keys, err := primaryKeys(w.table, sliceBatch(batch, from, to))
	if err != nil {
		return err
	}
	var holders []storage.InDoubt
	for _, t := range unanswered {
		holds, err := storage.HoldsKeys(stored.Tablet, t.Txn, keys)
		if err != nil {
			return err
		}
		if holds && t.Txn != w.header.GetTransactionId() { // A named write may be sent again.
			holders = append(holders, t)
		}
	}
	if w.noWait {
		return r.unreachablePrimary(&storage.InDoubtError{Tablet: w.tablet, Txns: holders}, w.service.cfg.askAfter())
	}
	return r.awaitThose(w.ctx, w.tablet, holders)
}

// primaryKeys returns the encoded key of each row in a dense batch, or nil if the table has no primary key.
func primaryKeys(table *catalog.Table, batch *columnar.Batch) ([][]byte, error) {
	if len(table.PrimaryKey) == 0 {
		return nil, nil
	}
	columns := make([]*columnar.Vector, len(table.PrimaryKey))
	for i, at := range table.PrimaryKey {
		var err error
		columns[i], err = batch.Cols[at].Flatten()
		if err != nil {
			return nil, err
		}
	}
	encoded, keys := catalog.EncodeKeys(columns, batch.Len), make([][]byte, batch.Len)
	for i := range keys {
		keys[i] = encoded.Key(i)
	}
	return keys, nil
}
