package txn

import (
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// The writes to a table are a stack of layers, at most one per level. Every statement visits the
// whole stack, so a new savepoint folds a run of layers into one. The fold copies their writes and
// covers them. Only a rollback into the run uncovers them. Folds of one rank fold in turn, so the
// stack grows with the logarithm of the savepoints.
const (
	// foldLayers is how many layers of one rank become one of the next.
	foldLayers = 16
	// coveredBytes bounds the buffer of a covered layer, which stays in memory.
	coveredBytes = 4 << 10
	// compactFoldAt is batchsize.SmallSubtransactions for a new fold.
	compactFoldAt = 4
)

// top returns the last level's layer of a table, which it adds if there is none.
func (t *Transaction) top(table *catalog.Table) *tableWrites {
	at, stack := len(t.levels)-1, t.layers[table.ID]
	if len(stack) == 0 || stack[len(stack)-1].level != at {
		stack = append(stack, newLayer(table, at))
		t.layers[table.ID] = stack
		t.levels[at].note(table.ID)
	}
	return stack[len(stack)-1]
}

func newLayer(table *catalog.Table, level int) *tableWrites {
	return &tableWrites{table: table, level: level, tablets: map[catalog.TabletID]*tabletWrites{}}
}

// lastLayers returns the layers of the last level, in the order of their tables' ids.
func (t *Transaction) lastLayers() (layers []*tableWrites) {
	for _, id := range slices.Sorted(maps.Keys(t.levels[len(t.levels)-1].tables)) {
		layers = append(layers, t.layers[id][len(t.layers[id])-1])
	}
	return layers
}

// eachLayer calls f for the layers of a stack, and for those that they cover.
func eachLayer(stack []*tableWrites, f func(*tableWrites)) {
	for _, layer := range stack {
		f(layer)
		eachLayer(layer.covers, f)
	}
}

// unwind returns a stack as it was before a level began, and adds the later layers to removed.
func unwind(stack []*tableWrites, level int, removed *[]*tableWrites) []*tableWrites {
	for len(stack) > 0 && stack[len(stack)-1].level >= level {
		last := stack[len(stack)-1]
		stack[len(stack)-1] = nil
		stack, *removed = append(stack[:len(stack)-1], last.covers...), append(*removed, last)
	}
	return stack
}

// mergeLayers makes one layer of those that a table has from a level on. It adds the covered layers
// that no rollback can reach any more to removed.
func (t *Transaction) mergeLayers(id catalog.TableID, level int, removed *[]*tableWrites) {
	stack := t.layers[id]
	first := slices.IndexFunc(stack, func(layer *tableWrites) bool { return layer.level >= level })
	into := stack[first]
	into.level, into.covers = level, unwind(into.covers, level, removed)
	for _, later := range stack[first+1:] {
		unwind(later.covers, level, removed)
		into.add(later)
	}
	t.layers[id] = slices.Delete(stack, first+1, len(stack))
}

// fold folds the stacks of the last level's tables where they are due. A failure leaves a stack as
// it was, and the next statement that needs the table reports a lasting cause.
func (t *Transaction) fold(ctx context.Context) {
	for id := range t.levels[len(t.levels)-1].tables {
		for {
			stack := t.layers[id]
			first := len(stack) - foldLayers
			if first < 0 || stack[first].rank > stack[len(stack)-1].rank {
				break
			}
			folded, err := t.foldRun(ctx, stack[first:])
			if err != nil {
				t.manager.log.Info("folding the savepoints of a transaction failed", "txn", t.id, "table_id", uint64(id), "err", err)
				break
			}
			t.layers[id] = slices.Replace(stack, first, len(stack), folded)
			t.compact(ctx, folded, compactFoldAt)
		}
	}
}

// foldRun returns the layer that replaces a run. No rollback leads to the run's last layer alone, so
// the fold takes that one over, and copies the others.
func (t *Transaction) foldRun(ctx context.Context, run []*tableWrites) (*tableWrites, error) {
	covered, last := run[:len(run)-1], run[len(run)-1]
	folded := newLayer(run[0].table, last.level)
	for _, layer := range covered {
		if err := t.copyLayer(ctx, folded, layer); err != nil {
			t.drop(folded)
			return nil, err
		}
	}
	folded.add(last)
	if len(folded.buffer) > 1 {
		if all, err := batchutil.Concat(folded.buffer); err == nil { // else they stay apart
			folded.buffer = []*columnar.Batch{all}
		}
	}
	folded.rank, folded.covers = last.rank+1, slices.Concat(covered, last.covers)
	return folded, nil
}

// copyLayer adds the writes of one layer to another. The two then share its subtransactions.
func (t *Transaction) copyLayer(ctx context.Context, to, from *tableWrites) error {
	if from.bytes > coveredBytes {
		if err := t.flush(ctx, from); err != nil {
			return err
		}
	}
	copied := *from
	copied.keys = maps.Clone(from.keys)
	if err := t.buffer(to, &copied); err != nil {
		return err
	}
	for _, tablet := range from.tablets {
		for _, sub := range tablet.staged {
			t.shares[sub]++
		}
	}
	return nil
}
