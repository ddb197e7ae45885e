package storage

import (
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
)

// localWriter changes a localState, and collects the records of the change in one atomic batch. Compaction and the indexer
// get one from Tablet.switchSegments. An applier adds the replicated side to it. Its user holds applyMu.
type localWriter struct {
	t        *Tablet
	local    *localState
	batch    *kv.Batch
	obsolete []obsoleteSegment // to be deleted once the batch is committed and no reader has them
}

func (w *localWriter) set(key, value []byte) error {
	return disk.WrapError(w.batch.Set(w.local.space.Key(key), value), "writing tablet %d", w.t.id)
}

func (w *localWriter) delete(key []byte) error {
	return disk.WrapError(w.batch.Delete(w.local.space.Key(key)), "writing tablet %d", w.t.id)
}

// read is a ReadFunc that sees what the batch wrote.
func (w *localWriter) read(key []byte, read func([]byte) error) error {
	return kv.Read(w.batch.Txn(), key, read)
}
