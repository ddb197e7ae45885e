package tablewrite

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// maxReplayBytes bounds the replay buffer of one write.
const maxReplayBytes = 64 << 20

// replayBuffer has a copy of all rows that a write has streamed to the only
// tablet of a small hashed table. It counts against the gateway's memory.
type replayBuffer struct {
	batches []*columnar.Batch
	rows    uint64
	bytes   int64
	closed  bool // rows were sent without a copy
}

// presplit splits a hash-partitioned table during its first large write. A tablet cannot be split under an open
// transaction. Once the write turns out to be large, presplit therefore aborts it, splits the still small tablet, and
// resends the rows. The caller sends next afterwards. If presplit does not apply, the workers split the table after the
// commit.
func (w *Writer) presplit(ctx context.Context, next *columnar.Batch) error {
	if w.replay.closed {
		return nil
	}
	policy, automatic := w.snap.Meta.SpreadPolicy(w.table)
	tablet := &w.table.Tablets[0]
	spreads := automatic && policy.Workers > 1 && w.table.Partitioning.Buckets > 1
	splittable := spreads && len(w.parts) == 1 && policy.Weight(w.snap.TabletSize(tablet.ID)) < 1
	if !splittable || w.deleted > 0 { // The ids of deleted rows belong to the old tablet.
		w.DisablePresplit()
		return nil
	}
	bytes := batchutil.RowWidth(next.Cols...) * int64(next.Rows())
	w.replay.rows += uint64(next.Rows())
	total := w.replay.bytes + bytes
	size := metastore.Size{Rows: w.replay.rows, Bytes: uint64(total)}
	if _, final := policy.FirstSplit(size); !final && total <= maxReplayBytes && w.cfg.Budget.Reserve("write", bytes) == nil {
		w.replay.batches, w.replay.bytes = append(w.replay.batches, next.Clone()), total
		return nil
	}
	parts, final := policy.Wide().FirstSplit(size) // This is the last chance, and any number of rows may follow.
	if !final {
		w.DisablePresplit()
		return nil
	}
	sent := w.replay
	w.replay = replayBuffer{closed: true}
	defer w.cfg.Budget.Release(sent.bytes)
	if !w.follow(w.cluster.Current()) || len(w.parts) > 1 || w.streaming() && !w.mayRestart() {
		return nil
	}
	if w.streaming() {
		if err := w.confirmAbort(ctx, sqlstate.New(sqlstate.SerializationFailure, "the write was ended so that its table can be split")); err != nil {
			return err
		}
		w.restart()
	}
	at := w.table.EvenSplitter(tablet, parts)
	if err := w.splitOnlyTablet(ctx, at); err != nil && ctx.Err() == nil {
		w.cfg.Logger.Info("the table was not split, the write continues on one tablet", "table", w.table.QualifiedName(), "err", err)
	}
	w.follow(w.cluster.Current()) // if the table was altered, sending fails
	for _, b := range sent.batches {
		if err := w.send(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// DisablePresplit keeps the write from splitting its table, and frees the replay
// buffer.
func (w *Writer) DisablePresplit() {
	if w.replay.bytes > 0 {
		w.cfg.Budget.Release(w.replay.bytes)
	}
	w.replay = replayBuffer{closed: true}
}
