package sorting

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// topKOp emits the first k rows of its input in key order. Ties keep their order of arrival. It buffers the rows that
// beat the k-th best row so far, and prunes them when they reach about 2k.
type topKOp struct {
	input     operator.Operator
	k         int
	coder     *KeyEncoder // of all keys
	first     *KeyEncoder // of the leading keys that decide most comparisons; nil if those are all keys
	acct      *mem.Account
	store     *rowstore.Store   // candidates, in order of arrival
	stored    *KeyEncoder       // of all keys, for Permutation
	scratch   Keys              // of the current batch
	threshold []byte            // key that a new row must be below, nil while unknown
	cutoff    []byte            // the leading keys of the threshold row, which a new row must not exceed
	kth       *cutoff.Row       // the threshold row, for the operators below and for ties
	ties      *cutoff.Test      // of the input against kth
	prefixes  []uint64          // of the first key in the current batch
	limit     uint64            // prefix of the threshold's first key
	bound     *Bound            // for the scan below
	bounded   []planner.SortKey // the leading keys that are columns of that scan
	readIDs   func() error      // completes the current batch; nil if it comes with its row ids
	passed    []int32           // rows of the batch that are not ruled out
	screened  []int32           // the last result of screen
	sel       []int32
	pos       []int32
	done      bool
	at        int
	closed    bool
	out       columnar.Batch
}

// WithTieBreakers extends keys to a deterministic order. It adds the tablet and row id
// if the rows have them, and all other sortable columns otherwise.
func WithTieBreakers(keys []planner.SortKey, schema *arrow.Schema) []planner.SortKey {
	ranked := slices.Clone(keys)
	tablet, rowID := schema.FieldIndices(planner.TabletName), schema.FieldIndices(planner.RowIDName)
	if len(tablet) == 1 && len(rowID) == 1 {
		return append(ranked, planner.SortKey{Column: tablet[0]}, planner.SortKey{Column: rowID[0]})
	}
	for c := range schema.NumFields() {
		key := planner.SortKey{Column: c}
		if slices.ContainsFunc(keys, func(k planner.SortKey) bool { return k.Column == c }) {
			continue
		}
		if _, err := NewKeyEncoder(schema, []planner.SortKey{key}); err == nil {
			ranked = append(ranked, key)
		}
	}
	return ranked
}

// TopKOrder returns the sort keys of a top-k, including its tie breakers.
func TopKOrder(op *planner.TopK, schema *arrow.Schema) []planner.SortKey {
	if len(op.Ties) > 0 {
		return slices.Concat(op.Keys, op.Ties)
	}
	return WithTieBreakers(op.Keys, schema)
}

// NewTopK returns an operator that emits the first k rows in the order of keys. It uses
// keys[:few] to reject most rows early. The parts of one stream share bound, through which
// a scan below them skips the blocks that have no winner. It may be nil.
func NewTopK(input operator.Operator, keys []planner.SortKey, few int, k int64, bound *Bound, env *operator.Env) (operator.Operator, error) {
	coder, err := NewKeyEncoder(input.Schema(), keys)
	if err != nil {
		return nil, err
	}
	if k <= 0 {
		return operator.NewLimit(input, 0, 0), nil
	}
	if k >= int64(threshold.TopKSortRows.Int()) {
		sorted, err := NewSort(input, keys, env)
		if err != nil {
			return nil, err
		}
		return operator.NewLimit(sorted, k, 0), nil
	}
	t := &topKOp{input: input, k: int(k), coder: coder, acct: operator.OverflowAccount(env, "top-k")}
	t.stored, err = NewKeyEncoder(input.Schema(), keys)
	if err != nil {
		return nil, err
	}
	if few < len(keys) {
		t.first, err = NewKeyEncoder(input.Schema(), keys[:few])
		if err != nil {
			return nil, err
		}
	}
	t.store, err = rowstore.New(input.Schema(), t.acct)
	if err != nil {
		return nil, err
	}
	if bound != nil {
		t.bound, t.bounded = bound, bound.offerTo(input, keys)
	}
	leading := make([]int, few)
	for i := range leading {
		leading[i] = keys[i].Column
	}
	if last := keys[len(keys)-1].Column; few > 0 && !slices.Contains(leading, last) { // Row ids break the last ties.
		t.readIDs = operator.DeferRowIDs(input, last)
	}
	operator.ScreenRows(input, leading, t.screen)
	t.kth = cutoff.New(keys, input.Schema())
	t.ties = t.kth.Test()
	operator.OfferCutoff(input, t.kth.Test())
	t.out.Cols = vec.ForSchema(input.Schema())
	return t, nil
}

func (t *topKOp) Schema() *arrow.Schema { return t.input.Schema() }

func (t *topKOp) Close() error {
	if t.closed {
		return nil
	}
	t.closed = true
	t.store, t.scratch = nil, Keys{}
	t.acct.Close()
	return t.input.Close()
}

func (t *topKOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !t.done {
		if err := t.consume(ctx); err != nil {
			return nil, err
		}
		t.done = true
	}
	n := rowstore.BatchEnd(t.store.Cols, t.at, t.store.Len()) - t.at
	if n == 0 {
		return nil, nil
	}
	t.store.View(t.at, t.at+n, t.out.Cols)
	t.out.Len = n
	t.at += n
	return &t.out, nil
}

// eagerRows is the k up to which a sort of the candidates costs less than a block that a stale bound lets the scan read.
const eagerRows = 128

func (t *topKOp) consume(ctx context.Context) error {
	pruneAt := t.k + max(t.k, threshold.TopKSurplusRows.Int())
	samples := t.k >= threshold.TopKSampledRows.Int() && vec.HasPrefixes(t.coder.types[0])
	if len(t.bounded) > 0 && !samples && t.k <= eagerRows {
		pruneAt = t.k + max(t.k/4, 1)
	}
	for {
		b, err := t.input.Next(ctx)
		if err != nil {
			return err
		}
		if b == nil {
			return t.prune(ctx)
		}
		if err := t.add(ctx, b); err != nil {
			return err
		}
		switch n := t.store.Len(); {
		case n >= pruneAt && samples:
			err = t.pruneBySample(ctx)
		case n >= pruneAt, n >= t.k && t.threshold == nil && !samples:
			err = t.prune(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// screen is the operator.Screen of the projection below. It reads only the leading keys.
func (t *topKOp) screen(b *columnar.Batch) (sel []int32, err error) {
	sel, decided := b.Sel, t.threshold == nil
	if vec.HasPrefixes(t.coder.types[0]) {
		sel, decided = t.passPrefixes(b, t.coder.keys[0])
	}
	if !decided && t.first != nil && t.threshold != nil {
		sel, err = t.pass(b, sel)
	}
	if sel == nil || len(sel) == b.Rows() {
		return b.Sel, err
	}
	t.screened = append(slices.Grow(t.screened[:0], 1), sel...) // nil would select all rows
	return t.screened, err
}

// add appends the rows of a batch that may be among the best k.
func (t *topKOp) add(ctx context.Context, b *columnar.Batch) error {
	sel, rows, decided := b.Sel, b.Rows(), t.threshold == nil
	if key := t.coder.keys[0]; vec.HasPrefixes(t.coder.types[0]) {
		sel, decided = t.passPrefixes(b, key)
		if rows = len(sel); rows == b.Rows() {
			sel = b.Sel
		}
	}
	if rows == 0 {
		return nil
	}
	if t.readIDs != nil {
		if err := t.readIDs(); err != nil {
			return err
		}
	}
	if decided && rows <= threshold.TopKBatchSurplus.Int()*t.k {
		return t.store.Append(b.Cols, sel, rows)
	}
	if !decided && t.ties.Ready() {
		sel, _ = t.ties.Pass(vec.Rows(sel, b.Len), 0, func(c int) (*columnar.Vector, error) { return b.Cols[c], nil }) // Only the function could fail.
		if len(sel) == 0 {
			return nil
		}
	}
	if t.first != nil && t.threshold != nil {
		var err error
		if sel, err = t.pass(b, sel); len(sel) == 0 || err != nil {
			return err
		}
	}
	t.scratch.Reset()
	if err := t.coder.Encode(&t.scratch, b.Cols, sel, b.Len, t.acct); err != nil {
		return err
	}
	t.sel, t.pos = t.sel[:0], t.pos[:0]
	limit := keyWord(t.threshold, 0)
	for i := range t.scratch.ends {
		if t.threshold != nil {
			if w := t.scratch.word(i, 0); w > limit || w == limit && bytes.Compare(t.scratch.Key(i), t.threshold) >= 0 {
				continue
			}
		}
		t.pos = append(t.pos, int32(i))
	}
	if len(t.pos) == 0 {
		return nil
	}
	if len(t.pos) > threshold.TopKBatchSurplus.Int()*t.k {
		var err error
		t.pos, err = t.best(ctx, &t.scratch, t.pos)
		if err != nil {
			return err
		}
		slices.Sort(t.pos)
	}
	for _, i := range t.pos {
		t.sel = append(t.sel, int32(vec.RowAt(sel, int(i))))
	}
	return t.store.Append(b.Cols, t.sel, len(t.sel))
}

// passPrefixes returns the rows of a batch that the prefix of their first key does not
// rule out, and whether they all beat the threshold by it.
func (t *topKOp) passPrefixes(b *columnar.Batch, key planner.SortKey) (_ []int32, decided bool) {
	rows := vec.Rows(b.Sel, b.Len)
	t.prefixes, t.passed = vec.Resize(t.prefixes, len(rows)), slices.Grow(t.passed[:0], 1)
	Prefixes(t.prefixes, b.Cols[key.Column], b.Sel, key)
	limit := t.limit
	if t.threshold == nil {
		limit = math.MaxUint64
	}
	if n := len(rows); n > threshold.TopKBatchSurplus.Int()*t.k {
		// Any k rows bound the k-th. In rows that arrive in order or in reverse order, these leave no others.
		limit = min(limit, slices.Max(t.prefixes[:t.k]), slices.Max(t.prefixes[n-t.k:]))
	}
	decided = true
	for i, prefix := range t.prefixes {
		if prefix <= limit {
			t.passed, decided = append(t.passed, rows[i]), decided && prefix < t.limit
		}
	}
	return t.passed, decided || t.threshold == nil
}

// pass returns the rows of sel whose leading keys do not exceed the cutoff. sel may be t.passed.
func (t *topKOp) pass(b *columnar.Batch, sel []int32) ([]int32, error) {
	t.scratch.Reset()
	if err := t.first.Encode(&t.scratch, b.Cols, sel, b.Len, t.acct); err != nil {
		return nil, err
	}
	t.passed = slices.Grow(t.passed[:0], 1)
	limit := keyWord(t.cutoff, 0)
	for i := range t.scratch.ends {
		if w := t.scratch.word(i, 0); w < limit || w == limit && bytes.Compare(t.scratch.Key(i), t.cutoff) <= 0 {
			t.passed = append(t.passed, int32(vec.RowAt(sel, i)))
		}
	}
	return t.passed, nil
}

// setCutoff takes the threshold from a candidate that ranks k-th or later.
func (t *topKOp) setCutoff(row int32) error {
	t.store.Gather([]int32{row}, t.out.Cols)
	t.scratch.Reset()
	if err := t.coder.Encode(&t.scratch, t.out.Cols, nil, 1, t.acct); err != nil {
		return err
	}
	t.threshold = append(t.threshold[:0], t.scratch.Key(0)...)
	t.kth.Set(t.out.Cols)
	key := t.coder.keys[0]
	v := t.out.Cols[key.Column]
	if vec.HasPrefixes(v.Type) {
		var prefix [1]uint64
		Prefixes(prefix[:], v, nil, key)
		t.limit = prefix[0]
	}
	if len(t.bounded) > 0 {
		t.bound.tighten(t.threshold, t.out.Cols, t.bounded)
	}
	if t.first == nil {
		return nil
	}
	t.scratch.Reset()
	if err := t.first.Encode(&t.scratch, t.out.Cols, nil, 1, t.acct); err != nil {
		return err
	}
	t.cutoff = append(t.cutoff[:0], t.scratch.Key(0)...)
	return nil
}

// best sorts ascending positions by their keys, and returns the first k in the same memory.
func (t *topKOp) best(ctx context.Context, keys *Keys, positions []int32) ([]int32, error) {
	work := sortSpace{acct: t.acct}
	defer work.free()
	if err := work.alloc(len(positions)); err != nil {
		return nil, err
	}
	for i, at := range positions {
		work.entries[i] = sortEntry{word: keys.word(int(at), 0), row: at}
	}
	err := sortEntries(ctx, work.entries, work.scratch, keys)
	positions = positions[:min(len(positions), t.k)]
	for i := range positions {
		positions[i] = work.entries[i].row
	}
	return positions, err
}

// prune sorts the candidates and keeps the best k. The sort is stable, so ties stay in order of arrival.
func (t *topKOp) prune(ctx context.Context) error {
	rows, err := Permutation(ctx, t.store, t.stored, t.acct)
	if err != nil {
		return err
	}
	defer mem.Free(t.acct, rows)
	if err := t.replace(rows[:min(len(rows), t.k)]); err != nil || len(rows) < t.k {
		return err
	}
	return t.setCutoff(int32(t.k - 1))
}

// pruneBySample drops candidates without a sort. From a sample, it picks a row that somewhat more
// than k others beat by the prefix of their first key, and keeps those in their order. It calls
// prune if they are fewer than k, or if ties make them too many.
func (t *topKOp) pruneBySample(ctx context.Context) error {
	n, key := t.store.Len(), t.coder.keys[0]
	var words []uint64
	var rows []int32
	defer func() {
		mem.Free(t.acct, words)
		mem.Free(t.acct, rows)
	}()
	if err := cmp.Or(resize(t.acct, &words, n), resize(t.acct, &rows, n)); err != nil {
		return err
	}
	var v columnar.Vector
	for lo, hi := 0, 0; lo < n; lo = hi {
		hi = rowstore.BatchEnd(t.store.Cols[key.Column:][:1], lo, n)
		t.store.Cols[key.Column].View(lo, hi, &v)
		Prefixes(words[lo:hi], &v, nil, key)
	}
	const sampleRows = 1 << 10
	sample := rows[:min(n, sampleRows)]
	for i := range sample {
		sample[i] = int32(i * n / len(sample))
	}
	slices.SortFunc(sample, func(a, b int32) int { return cmp.Compare(words[a], words[b]) })
	// The margin is at least three standard deviations of the sample's error.
	at := len(sample)*t.k/n + len(sample)/20
	last := words[sample[at]]
	for at < len(sample)-1 && words[sample[at]] == last {
		at++
	}
	border, kept := sample[at], 0
	for i, word := range words {
		rows[kept] = int32(i)
		kept += kernel.BoolToInt(word < words[border])
	}
	if kept < t.k || kept > t.k+t.k/2 {
		words, rows = mem.Free(t.acct, words), mem.Free(t.acct, rows)
		return t.prune(ctx)
	}
	if err := t.setCutoff(border); err != nil {
		return err
	}
	return t.replace(rows[:kept])
}

// replace keeps only the given candidates.
func (t *topKOp) replace(rows []int32) error {
	old := t.store
	store, err := rowstore.New(t.input.Schema(), t.acct)
	if err != nil {
		return err
	}
	t.store = store
	for lo := 0; lo < len(rows); {
		if err := mem.Interrupted(t.acct); err != nil {
			return err
		}
		part := rowstore.BatchRows(old.Cols, rows[lo:])
		lo += len(part)
		old.Gather(part, t.out.Cols)
		if err := t.store.Append(t.out.Cols, nil, len(part)); err != nil {
			return err
		}
	}
	old.Free()
	return nil
}
