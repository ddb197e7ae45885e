package window

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// topNOp runs before a window's sort, and drops rows that cannot be among the first n of their partition. It tracks
// each partition's n best scores, and stores the rows that score at least the n-th. At the end it emits those that
// still qualify, in order of arrival.
//
// When memory runs out it flushes and restarts, and passes all further rows through if it has removed few. With very
// many small partitions, sorting all rows is cheaper, so it passes rows through while the query has plenty of memory.
type topNOp struct {
	input  operator.Operator
	scorer scorer
	rank   planner.WindowFunc
	n      int
	acct   *mem.Account
	groups *hashing.Grouper // nil without PARTITION BY
	best   []uint64         // n scores per partition, descending
	store  *rowstore.Store  // the candidates
	ids    []int32          // by candidate: its partition
	// cuts are the ends of the large batches among the candidates. Emitting them as they came
	// lets the sort see that they are in order.
	cuts []int

	seen      int   // rows read since the last start
	compact   int64 // size of the store at which it is next compacted
	at        int   // the next candidate to emit; -1 while rows are read
	emitted   int
	held      *columnar.Batch // found no room, and follows the candidates
	ended     bool
	passes    bool
	bypassing bool // rows pass through while memory is plentiful

	places, sel, zeros []int32
	view, out          columnar.Batch
}

// NewTopN returns a prefilter for the input of a window, of which only the rows with rank up to n are needed.
func NewTopN(input operator.Operator, op *planner.WindowOp, rank planner.WindowFunc, n int64, budget *mem.Budget) (operator.Operator, error) {
	in, columns := input.Schema(), slices.Clone(op.PartitionBy)
	var keys []planner.SortKey
	for _, k := range op.OrderBy {
		if columns = append(columns, k.Column); !slices.Contains(op.PartitionBy, k.Column) {
			keys = append(keys, k)
		}
	}
	if err := execerr.CheckOrdinals("window key", columns, in); err != nil {
		return nil, err
	}
	if n > int64(threshold.TopNRanks.Int()) || len(keys) > 0 && !vec.HasPrefixes(in.Field(keys[0].Column).Type) {
		return input, nil
	}
	if len(keys) > 0 {
		first := keys[0]
		if scan, column := operator.ScanBelow(input, first.Column); scan != nil {
			first.Column = column
			scan.ReadBestFirst([]planner.SortKey{first}, nil)
		}
	}
	t := &topNOp{input: input, scorer: newScorer(in, keys), rank: rank, n: int(n), at: -1, acct: budget.Account("top-n per partition")}
	t.view.Cols = vec.ForSchema(in)
	var err error
	if len(op.PartitionBy) > 0 {
		t.groups, err = hashing.NewGrouper(in, op.PartitionBy, t.acct)
		if err != nil {
			return nil, err
		}
	}
	t.store, err = rowstore.New(in, t.acct)
	return t, err
}

func (t *topNOp) Schema() *arrow.Schema { return t.input.Schema() }

func (t *topNOp) Close() error {
	t.groups, t.best, t.store, t.ids = nil, nil, nil, nil
	t.acct.Close()
	return t.input.Close()
}

// PushFilter passes a filter on a partition key to the input, where it drops whole partitions.
func (t *topNOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	if t.groups == nil || !slices.Contains(t.groups.KeyColumns(), col) {
		return false
	}
	t.input = operator.PushFilter(t.input, col, f)
	return true
}

func (t *topNOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		switch {
		case t.at >= 0 && t.at < t.store.Len():
			t.at = t.survivors(t.at)
			if len(t.sel) > 0 {
				t.emitted += len(t.sel)
				t.out = columnar.Batch{Cols: t.view.Cols, Len: t.view.Len, Sel: t.sel}
				return &t.out, nil
			}
		case t.at >= 0:
			t.restart()
		case t.held != nil:
			b := t.held
			t.held = nil
			return b, nil
		case t.ended:
			return nil, nil
		case t.passes || t.bypassing && t.hasRoom():
			return t.input.Next(ctx)
		default:
			t.bypassing = false
			if err := t.read(ctx); err != nil {
				return nil, err
			}
		}
	}
}

// hasRoom reports whether so little memory is used that the sort need not spill.
func (t *topNOp) hasRoom() bool {
	budget := mem.BudgetOf(t.acct)
	return mem.Headroom(budget) > mem.Limit(budget)/8*7
}

func (t *topNOp) restart() {
	if t.groups != nil {
		t.groups.Reset()
	}
	t.store.Free()
	t.best, t.ids = mem.Free(t.acct, t.best), mem.Free(t.acct, t.ids)
	t.passes = !t.bypassing && 2*t.emitted >= t.seen
	t.at, t.seen, t.emitted, t.compact, t.cuts = -1, 0, 0, 0, nil
}

// read adds one batch. It starts to emit at the end of the input or of memory.
func (t *topNOp) read(ctx context.Context) error {
	b, err := t.input.Next(ctx)
	t.ended = b == nil
	if t.ended || err != nil {
		t.at = 0
		return err
	}
	if b.Rows() == 0 {
		return nil
	}
	stored := t.store.Len()
	if err = t.add(b); mem.IsOutOfMemory(err) {
		t.store.Truncate(stored)
		t.held, t.at = b, 0
		return nil
	} else if err != nil {
		return err
	}
	t.seen += b.Rows()
	t.bypassing = t.groups != nil && t.groups.Len() >= threshold.TopNPartitions.Int() && 3*min(t.groups.Len()*t.n, t.store.Len()) >= 2*t.seen && t.hasRoom()
	// Rows that tie are all candidates, so only a share of the budget is spent on them.
	if t.bypassing || len(t.best) > threshold.TopNScoreWords.Int() || t.acct.Held() > mem.Limit(mem.BudgetOf(t.acct))/8 {
		t.at = 0
	} else if t.store.Len() > 2*len(t.best)/t.scorer.width && t.store.Held() > max(t.compact, int64(threshold.TopNCompactBytes.Int())) {
		return t.dropLosers()
	}
	return nil
}

// add ranks the rows of a batch and stores the candidates.
func (t *topNOp) add(b *columnar.Batch) (err error) {
	reserve := func(groups int) error { return mem.Extend(t.acct, &t.best, groups*t.n*t.scorer.width) }
	var ids []int32
	if t.groups != nil {
		ids, err = t.groups.Assign(b, reserve)
	} else {
		t.zeros = vec.Resize(t.zeros, b.Rows())
		ids, err = t.zeros, reserve(1)
	}
	if err != nil {
		return err
	}
	scores, width := t.scorer.of(b), t.scorer.width
	// Most rows lose by the first word of their score. Without a branch, cache misses overlap.
	places, best, size, n := vec.Resize(t.places, len(ids)), t.best, t.n*width, 0
	for i, id := range ids {
		places[n] = int32(i)
		n += kernel.BoolToInt(scores[i*width] >= best[(int(id)+1)*size-width])
	}
	t.places, t.sel = places[:0], t.sel[:0]
	for _, i := range places[:n] {
		if t.admit(ids[i], scores[int(i)*width:][:width]) {
			t.places = append(t.places, i)
		}
	}
	t.ids, err = mem.Grow(t.acct, t.ids, len(t.places))
	if err != nil {
		return err
	}
	for _, i := range t.places {
		if t.reaches(ids[i], scores[int(i)*width:][:width]) {
			t.sel, t.ids = append(t.sel, int32(vec.RowAt(b.Sel, int(i)))), append(t.ids, ids[i])
		}
	}
	if len(t.sel) == 0 {
		return nil
	}
	if 4*len(t.sel) >= threshold.BatchRows.Int() {
		t.cuts = append(t.cuts, t.store.Len()+len(t.sel))
	}
	return t.store.Append(b.Cols, t.sel, len(t.sel))
}

// admit enters a score among the best of a partition. It reports whether its row is a candidate.
func (t *topNOp) admit(id int32, score []uint64) bool {
	width := len(score)
	if best := &t.best[id]; width*t.n == 1 && score[0] > *best {
		*best = score[0]
		return true
	}
	best := t.best[int(id)*t.n*width:][:t.n*width]
	if order := slices.Compare(score, best[len(best)-width:]); order <= 0 {
		// Of rows that tie, row_number prefers the earlier ones.
		return order == 0 && (t.rank != planner.RowNumber || !t.scorer.decides(score))
	}
	at, end := 0, t.n-1 // the first score that is lower
	for at < end {
		if mid := (at + end) / 2; slices.Compare(best[mid*width:][:width], score) < 0 {
			end = mid
		} else {
			at = mid + 1
		}
	}
	if t.rank == planner.DenseRank && at > 0 && slices.Equal(best[(at-1)*width:][:width], score) {
		return true
	}
	if best = best[at*width:]; len(best) > width {
		copy(best[width:], best)
	}
	copy(best, score)
	return true
}

// reaches reports whether a score is at least the n-th best of its partition.
func (t *topNOp) reaches(id int32, score []uint64) bool {
	last := t.best[((int(id)+1)*t.n-1)*len(score):][:len(score)]
	for i, word := range score {
		if word != last[i] {
			return word > last[i]
		}
	}
	return true
}

// survivors loads the batch of candidates that begins at lo into view, and selects those that
// still are candidates in sel. It returns the end of the batch.
func (t *topNOp) survivors(lo int) int {
	hi := rowstore.BatchEnd(t.store.Cols, lo, t.store.Len())
	if i, _ := slices.BinarySearch(t.cuts, lo+1); i < len(t.cuts) {
		hi = min(hi, t.cuts[i])
	}
	t.store.View(lo, hi, t.view.Cols)
	t.view.Len, t.sel = hi-lo, t.sel[:0]
	scores, width := t.scorer.of(&t.view), t.scorer.width
	for i, id := range t.ids[lo:hi] {
		if t.reaches(id, scores[i*width:][:width]) {
			t.sel = append(t.sel, int32(i))
		}
	}
	return hi
}

// dropLosers compacts the store. Without memory for that, it starts to emit.
func (t *topNOp) dropLosers() error {
	kept := t.store.CloneEmpty()
	ids, err := mem.Grow[int32](t.acct, nil, t.store.Len())
	for lo, hi := 0, 0; lo < t.store.Len() && err == nil; lo = hi {
		if hi = t.survivors(lo); len(t.sel) == 0 {
			continue
		}
		for _, i := range t.sel {
			ids = append(ids, t.ids[lo+int(i)])
		}
		err = kept.Append(t.view.Cols, t.sel, len(t.sel))
	}
	if err == nil {
		t.store, t.ids, kept, ids = kept, ids, t.store, t.ids
		t.compact, t.cuts = 2*t.store.Held(), nil
	} else if mem.IsOutOfMemory(err) {
		t.at, err = 0, nil
	}
	kept.Free()
	mem.Free(t.acct, ids)
	return err
}
