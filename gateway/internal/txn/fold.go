package txn

import (
	"context"
	"maps"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// The writes to a table form a stack of layers, at most one per level. Every statement visits the whole stack, so a new
// savepoint folds a run of layers into one, much like tiered compaction in an LSM tree. The folded layer has a copy of
// their writes, and keeps the originals in covers for a rollback into the run. Folded layers of equal rank are folded
// in turn, so the stack grows with the logarithm of the number of savepoints.
const (
	// foldLayers is how many layers of one rank become one of the next.
	foldLayers = 16
	// coveredBytes bounds the buffer of a covered layer, which stays in memory.
	coveredBytes = 4 << 10
	// compactFoldAt is batchsize.SmallSubtransactions for a new fold.
	compactFoldAt = 4
)

// fold folds the stacks of the last level's tables that have enough layers. A failure leaves the stack unchanged. If
// its cause persists, the next statement that needs the table reports it.
func (s *WriteSet) fold(ctx context.Context) {
	for id := range s.levels[len(s.levels)-1] {
		for {
			stack := s.layers[id]
			first := len(stack) - foldLayers
			if first < 0 || stack[first].rank > stack[len(stack)-1].rank {
				break
			}
			folded, err := s.foldRun(ctx, stack[first:])
			if err != nil {
				s.log.Info("folding the savepoints of a transaction failed", "txn", s.id, "table_id", uint64(id), "err", err)
				break
			}
			s.layers[id] = slices.Replace(stack, first, len(stack), folded)
			s.compact(ctx, folded, compactFoldAt)
		}
	}
}

// foldRun returns the layer that replaces a run. No rollback can lead to a state that needs the run's last layer by
// itself, so the fold consumes that layer, and copies the others.
func (s *WriteSet) foldRun(ctx context.Context, run []*tableWrites) (*tableWrites, error) {
	covered, last := run[:len(run)-1], run[len(run)-1]
	for _, layer := range covered { // This may stage earlier layers too, so it precedes the copies.
		if layer.bytes > coveredBytes {
			if err := s.flush(ctx, layer); err != nil {
				return nil, err
			}
		}
	}
	folded := newLayer(run[0].table, last.level)
	for _, layer := range covered {
		if err := s.copyLayer(folded, layer); err != nil {
			s.drop(folded)
			return nil, err
		}
	}
	folded.add(last)
	if len(folded.buffer) > 1 {
		if all, err := batchutil.Concat(folded.buffer); err == nil { // On an error the batches stay separate.
			folded.buffer = []*columnar.Batch{all}
		}
	}
	folded.rank, folded.covers = last.rank+1, slices.Concat(covered, last.covers)
	return folded, nil
}

// copyLayer adds the writes of one layer to another. The two then share its subtransactions.
func (s *WriteSet) copyLayer(to, from *tableWrites) error {
	copied := *from
	copied.keys = maps.Clone(from.keys)
	if err := s.buffer(to, &copied); err != nil {
		return err
	}
	for _, tablet := range from.tablets {
		for _, sub := range tablet.staged {
			s.shares[sub]++
		}
	}
	return nil
}
