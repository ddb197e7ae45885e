package sorting

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
)

// sortOp reads its whole input, orders the rows and emits them. The sort is
// stable. When the rows outgrow the sort's share of the budget, they are sorted and
// written as a run, and the runs are merged.
type sortOp struct {
	input  operator.Operator
	keys   []planner.SortKey
	coder  *KeyEncoder
	env    *operator.Env
	acct   *mem.Account
	store  *rowstore.Store
	order  []int32
	runs   []*spill.File
	merge  operator.Operator // of the runs
	work   int64             // of acct: set aside for ordering the stored rows
	block  int               // bytes of the largest block in a run
	shares bool              // the budget counts the sort as a spiller
	sorted bool
	at     int
	closed bool
	out    columnar.Batch
}

// NewSort returns a stable sort operator. It spills sorted runs if env allows it.
func NewSort(input operator.Operator, keys []planner.SortKey, env *operator.Env) (operator.Operator, error) {
	coder, err := NewKeyEncoder(input.Schema(), keys)
	if err != nil {
		return nil, err
	}
	s := &sortOp{input: input, keys: keys, coder: coder, env: env, acct: operator.SpillingAccount(env, "sort", 0)}
	if s.store, err = rowstore.New(input.Schema(), s.acct); err != nil {
		return nil, err
	}
	for i, c := range s.store.Cols {
		if !slices.Contains(coder.columns, i) {
			c.KeepConstant() // such as the offset of lag
		}
	}
	s.out.Cols = vec.ForSchema(input.Schema())
	return s, nil
}

func (s *sortOp) Schema() *arrow.Schema { return s.input.Schema() }

func (s *sortOp) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	err := s.input.Close()
	if e := s.free(); err == nil {
		err = e
	}
	return err
}

// free gives the rows back, in memory and on disk.
func (s *sortOp) free() error {
	s.store, s.order, s.at = nil, nil, 0
	s.acct.Close()
	if s.shares {
		mem.Register(s.env.Budget, mem.Spillers, -1)
		s.shares = false
	}
	var err error
	if s.merge != nil {
		err = s.merge.Close()
	}
	for _, run := range s.runs {
		if e := run.Close(); err == nil {
			err = e
		}
	}
	s.merge = nil
	return err
}

func (s *sortOp) Next(ctx context.Context) (*columnar.Batch, error) {
	b, err := s.next(ctx)
	if b == nil && err == nil {
		err = s.free() // whoever has read the rows may need the memory to go on
	}
	return b, err
}

func (s *sortOp) next(ctx context.Context) (*columnar.Batch, error) {
	if !s.sorted {
		s.register()
		if err := operator.LoadInTurn(ctx, s.env, s.consume); err != nil {
			return nil, err
		}
		s.sorted = true
	}
	if s.merge != nil {
		return s.merge.Next(ctx)
	}
	return s.emit(ctx)
}

// emit returns the next rows of the store in order.
func (s *sortOp) emit(ctx context.Context) (*columnar.Batch, error) {
	if s.at == len(s.order) {
		return nil, nil
	}
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	n := len(rowstore.BatchRows(s.store.Cols, s.order[s.at:]))
	s.store.Gather(s.order[s.at:s.at+n], s.out.Cols)
	s.out.Len = n
	s.at += n
	return &s.out, nil
}

func (s *sortOp) consume(ctx context.Context) error {
	for {
		b, err := s.input.Next(ctx)
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := s.Add(ctx, b); err != nil {
			return err
		}
	}
	if len(s.runs) == 0 {
		return s.arrange(ctx)
	}
	if err := s.spillRun(ctx); err != nil {
		return err
	}
	s.out.Cols = nil
	return s.mergeAll(ctx)
}

// register claims a share of the budget, once.
func (s *sortOp) register() {
	if !s.shares && operator.CanSpill(s.env) {
		s.shares = true
		mem.Register(s.env.Budget, mem.Spillers, 1)
	}
}

// Add stores a batch, after making room on disk if need be. One batch is kept in any
// case, or a sort could not go on while another one has all memory.
func (s *sortOp) Add(ctx context.Context, b *columnar.Batch) error {
	if s.register(); s.shares {
		mem.LimitToShare(s.acct)
	}
	before, work := s.store.Len(), s.workFor(b)
	keep := func() error { return s.store.Append(b.Cols, b.Sel, b.Len) }
	err := hashing.CheckKeyCount(before + b.Rows())
	if err == nil {
		err = keep()
	}
	if err == nil {
		err = s.acct.Reserve(work)
	}
	if mem.IsOutOfMemory(err) && operator.CanSpill(s.env) {
		s.store.Truncate(before)
		if err := s.spillRun(ctx); err != nil {
			return err
		}
		err = mem.Overcommit(s.acct, keep)
		mem.Charge(s.acct, work)
	}
	s.work += work
	return err
}

// sortRowBytes is what ordering takes for a row besides its key: two entries, the end
// of the key and the row's place in the result.
const sortRowBytes = 2*16 + 8 + 4

// keyOverhead is the most that a key column adds to its value: a byte for NULL and
// the terminator of a text.
const keyOverhead = 3

// workFor is the memory that ordering the rows of a batch will take.
func (s *sortOp) workFor(b *columnar.Batch) int64 {
	n := b.Rows()
	if n == 0 {
		return 0
	}
	total := n * sortRowBytes
	encoded := s.coder.encoded.Of(b.Cols, s.coder.columns, b.Sel, n)
	for _, k := range s.keys {
		v := b.Cols[k.Column]
		width := columnar.Width(v.Type)
		if total += n * (width + keyOverhead); vec.HasEncodedKey(v.Type) {
			total += 2 * vec.SelectedBytes(encoded[k.Column], b.Sel, n) // its many zero bytes are escaped
		} else if width == 0 {
			total += vec.SelectedBytes(v, b.Sel, n)
		}
	}
	return int64(total)
}

// arrange orders the stored rows in the memory that Add has set aside.
func (s *sortOp) arrange(ctx context.Context) (err error) {
	work := mem.NewWorkingAccount(nil, "sort") // s.acct holds these bytes
	s.order, err = Permutation(ctx, s.store, s.coder, work)
	s.acct.Release(s.work)
	mem.Charge(s.acct, work.Held())
	s.work, s.at = 0, 0
	return err
}

// Permutation returns the row numbers of a store in stable sorted order. It reserves the
// result's memory from acct.
func Permutation(ctx context.Context, store *rowstore.Store, coder *KeyEncoder, acct *mem.Account) ([]int32, error) {
	work := sortSpace{acct: acct}
	defer work.free()
	if err := work.alloc(store.Len()); err != nil {
		return nil, err
	}
	keys, packed, err := packStore(ctx, store, coder.keys, work.entries, acct)
	if !packed && err == nil {
		keys, err = encodeStore(ctx, store, coder, work.entries, acct)
	}
	if err != nil {
		return nil, err
	}
	defer keys.Free(acct)
	if err := sortEntries(ctx, work.entries, work.scratch, keys); err != nil {
		return nil, err
	}
	order, err := mem.Grow[int32](acct, nil, len(work.entries))
	if err != nil {
		return nil, err
	}
	for _, e := range work.entries {
		order = append(order, e.row)
	}
	return order, nil
}

// encodeStore computes the key of every stored row. Keys of at most 8 bytes are
// wholly in the entries' words, and the result is nil.
func encodeStore(ctx context.Context, store *rowstore.Store, coder *KeyEncoder, entries []sortEntry, acct *mem.Account) (*Keys, error) {
	for i, k := range coder.keys {
		coder.nullable[i] = store.Cols[k.Column].Valid() != nil
	}
	width := coder.fixedWidth()
	short := width > 0 && width <= 8
	keys := &Keys{}
	cols := make([]*columnar.Vector, len(store.Cols))
	if !short {
		if err := keys.presize(store, coder, acct); err != nil {
			keys.Free(acct)
			return nil, err
		}
	}
	for lo, hi := 0, 0; lo < store.Len(); lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			keys.Free(acct)
			return nil, err
		}
		hi = rowstore.BatchEnd(store.Cols, lo, store.Len())
		for _, k := range coder.keys {
			if cols[k.Column] == nil {
				cols[k.Column] = &columnar.Vector{Type: store.Cols[k.Column].Type()}
			}
			store.Cols[k.Column].View(lo, hi, cols[k.Column])
		}
		if short {
			keys.Reset()
		}
		base := len(keys.ends)
		if err := coder.Encode(keys, cols, nil, hi-lo, acct); err != nil {
			keys.Free(acct)
			return nil, err
		}
		for i := range hi - lo {
			entries[lo+i] = sortEntry{word: keys.word(base+i, 0), row: int32(lo + i)}
		}
	}
	if short {
		keys.Free(acct)
		keys = nil
	}
	return keys, nil
}

// presize makes room for the keys of all stored rows. Doubling would take up to three
// times their size.
func (s *Keys) presize(store *rowstore.Store, coder *KeyEncoder, acct *mem.Account) (err error) {
	size := 0
	for _, k := range coder.keys {
		c := store.Cols[k.Column]
		size += store.Len()*(c.Width()+keyOverhead) + c.RangeBytes(0, store.Len())
	}
	if s.data, err = mem.Grow(acct, s.data, size); err == nil {
		s.ends, err = mem.Grow(acct, s.ends, store.Len())
	}
	return err
}

// sortSpace is the working memory of one sort.
type sortSpace struct {
	acct             *mem.Account
	entries, scratch []sortEntry
}

func (w *sortSpace) alloc(n int) error {
	var err error
	if w.entries, err = mem.Grow[sortEntry](w.acct, nil, n); err != nil {
		return err
	}
	w.entries = w.entries[:n]
	if w.scratch, err = mem.Grow[sortEntry](w.acct, nil, n); err != nil {
		return err
	}
	w.scratch = w.scratch[:n]
	return nil
}

func (w *sortSpace) free() {
	w.entries = mem.Free(w.acct, w.entries)
	w.scratch = mem.Free(w.acct, w.scratch)
}
