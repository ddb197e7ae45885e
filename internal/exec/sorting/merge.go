package sorting

import (
	"bytes"
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/merge"
	"skein/planner"
)

// mergeOp merges sorted inputs into one sorted stream. Equal keys come out in
// the order of the inputs. Every input runs in a goroutine of its own, at most
// one batch ahead; the context of the first Next governs them.
type mergeOp struct {
	inputs *operator.ParallelInputs
	schema *arrow.Schema
	acct   *mem.Account
	heads  []*mergeHead
	merger *merge.Merger // nil before the first Next
	coder  *KeyEncoder
	exact  bool            // the words hold the whole first key
	store  *rowstore.Store // rows of the output batch, in the order in which they were copied
	turns  []int32         // input of each output row that is not copied yet
	perm   []int32         // row in store of each copied output row
	plain  bool            // perm is 0, 1, 2, ...
	left   int64           // rows still to emit, -1 for all
	closed bool
	out    columnar.Batch
}

// mergeHead is the read position in one input.
type mergeHead struct {
	input   int
	batch   *columnar.Batch
	words   []uint64 // by selected row: a prefix of its key
	keys    Keys     // unless the words decide
	at      int      // position in the selection
	width   int      // mean bytes of the variable-length values in a row of batch
	pending []int32
	copied  int32 // row in store of the first pending row, while copying
}

// NewMerge returns an operator that merges inputs sorted by keys. Equal rows come in
// input order. A limit of -1 keeps all rows.
func NewMerge(inputs []operator.Operator, keys []planner.SortKey, limit int64, budget *mem.Budget) (operator.Operator, error) {
	if len(inputs) == 1 {
		if limit < 0 {
			return inputs[0], nil
		}
		return operator.NewLimit(inputs[0], limit, 0), nil
	}
	schema := inputs[0].Schema()
	coder, err := NewKeyEncoder(schema, keys)
	if err != nil {
		return nil, err
	}
	m := &mergeOp{inputs: operator.NewParallelInputs(inputs), schema: schema, coder: coder, left: max(-1, limit), acct: mem.NewWorkingAccount(budget, "merge")}
	m.store, err = rowstore.New(schema, m.acct)
	if err != nil {
		return nil, err
	}
	m.exact = len(keys) > 0 && vec.ExactPrefixes(schema.Field(keys[0].Column).Type)
	for i := range inputs {
		m.heads = append(m.heads, &mergeHead{input: i})
	}
	m.out.Cols = vec.ForSchema(schema)
	return m, nil
}

func (m *mergeOp) Schema() *arrow.Schema { return m.schema }

func (m *mergeOp) Close() error {
	if m.closed {
		return nil
	}
	m.closed = true
	err := m.inputs.Close()
	m.acct.Close()
	return err
}

func (m *mergeOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if m.left == 0 {
		return nil, m.Close()
	}
	if m.merger == nil {
		for _, h := range m.heads {
			if err := m.refill(ctx, h); err != nil {
				return nil, err
			}
		}
		m.merger = merge.NewMerger(len(m.heads), m.prefix, m.compare)
	}
	m.store.Reset()
	m.perm, m.plain = m.perm[:0], true
	want := threshold.BatchRows.Int()
	if m.left >= 0 {
		want = int(min(int64(want), m.left))
	}
	if err := m.collect(ctx, want); err != nil {
		return nil, err
	}
	if len(m.perm) == 0 {
		return nil, nil
	}
	if m.left >= 0 {
		m.left -= int64(len(m.perm))
	}
	if m.plain {
		m.store.View(0, m.store.Len(), m.out.Cols)
	} else {
		m.unshare()
		m.store.Gather(m.perm, m.out.Cols)
	}
	m.out.Len = len(m.perm)
	return &m.out, nil
}

// unshare drops output buffers that an earlier batch shared with the store.
func (m *mergeOp) unshare() {
	for i, v := range m.out.Cols {
		if columnar.Width(v.Type) > 0 {
			m.out.Cols[i] = &columnar.Vector{Type: v.Type}
		}
	}
}

// collect copies the next want rows to the store, or as many as fit a batch.
func (m *mergeOp) collect(ctx context.Context, want int) error {
	for bytes, most := 0, threshold.BatchBytes.Int(); len(m.perm)+len(m.turns) < want; {
		input, ok := m.merger.Min()
		if !ok {
			break
		}
		h := m.heads[input]
		if bytes > 0 && bytes+h.width > most {
			break
		}
		bytes += h.width
		h.pending = append(h.pending, int32(vec.RowAt(h.batch.Sel, h.at)))
		m.turns = append(m.turns, int32(h.input))
		h.at++
		if h.at < len(h.words) {
			m.merger.Advance(h.words[h.at])
			continue
		}
		// The input's batch is about to be released, so copy the rows that were chosen from it.
		if err := m.copyPending(); err != nil {
			return err
		}
		if err := m.refill(ctx, h); err != nil {
			return err
		}
		if prefix, ok := m.prefix(input); ok {
			m.merger.Advance(prefix)
		} else {
			m.merger.Remove()
		}
	}
	return m.copyPending()
}

// copyPending appends the chosen rows to the store, input by input, and notes
// in perm where each output row went.
func (m *mergeOp) copyPending() error {
	sources := 0
	for _, h := range m.heads {
		if len(h.pending) == 0 {
			continue
		}
		sources++
		h.copied = int32(m.store.Len())
		if err := m.store.Append(h.batch.Cols, h.pending, len(h.pending)); err != nil {
			return err
		}
		h.pending = h.pending[:0]
	}
	m.plain = m.plain && sources <= 1
	for _, lane := range m.turns {
		h := m.heads[lane]
		m.perm = append(m.perm, h.copied)
		h.copied++
	}
	m.turns = m.turns[:0]
	return nil
}

// refill fetches the next batch of an input; at its end the batch is nil.
func (m *mergeOp) refill(ctx context.Context, h *mergeHead) error {
	b, err := m.inputs.Next(ctx, h.input)
	if err != nil {
		return err
	}
	h.batch, h.at = b, 0
	if h.batch == nil {
		return nil
	}
	h.width = vec.VariableBytes(h.batch) / h.batch.Rows()
	if err := m.encodeKeys(h); err != nil {
		return err
	}
	m.assertSorted(h)
	return nil
}

// encodeKeys sets the words of an input's batch, and its keys unless the words decide.
func (m *mergeOp) encodeKeys(h *mergeHead) error {
	b := h.batch
	if err := resize(m.acct, &h.words, b.Rows()); err != nil {
		return err
	}
	if h.keys.Reset(); !m.wordsDecide() {
		if err := m.coder.Encode(&h.keys, b.Cols, b.Sel, b.Len, m.acct); err != nil {
			return err
		}
	}
	if m.exact {
		key := m.coder.keys[0]
		Prefixes(h.words, b.Cols[key.Column], b.Sel, key)
		return nil
	}
	for i := range h.words {
		h.words[i] = h.keys.word(i, 0)
	}
	return nil
}

// wordsDecide reports whether rows with equal words are equal, unless one of them is NULL.
func (m *mergeOp) wordsDecide() bool { return m.exact && len(m.coder.keys) == 1 }

// prefix returns the first bytes of an input's current key, or false if the input has ended.
func (m *mergeOp) prefix(input int) (uint64, bool) {
	h := m.heads[input]
	if h.batch == nil {
		return 0, false
	}
	return h.words[h.at], true
}

// compare orders the current rows of two inputs, whose words are equal.
func (m *mergeOp) compare(i, j int) int {
	a, b := m.heads[i], m.heads[j]
	if !m.wordsDecide() {
		return bytes.Compare(a.keys.Key(a.at), b.keys.Key(b.at))
	}
	key := m.coder.keys[0]
	late := func(h *mergeHead) int {
		return kernel.BoolToInt(h.batch.Cols[key.Column].IsNull(vec.RowAt(h.batch.Sel, h.at)) != key.NullsFirst)
	}
	return late(a) - late(b)
}
