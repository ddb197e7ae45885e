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
	work   int64             // bytes of acct that are reserved for sorting the stored rows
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
	s.store, err = newStore(input.Schema(), keys, s.acct)
	if err != nil {
		return nil, err
	}
	s.out.Cols = vec.ForSchema(input.Schema())
	return s, nil
}

// newStore returns a store for rows that will be sorted by keys.
func newStore(schema *arrow.Schema, keys []planner.SortKey, acct *mem.Account) (*rowstore.Store, error) {
	store, err := rowstore.New(schema, acct)
	if err != nil {
		return nil, err
	}
	for i, c := range store.Cols {
		if !slices.ContainsFunc(keys, func(k planner.SortKey) bool { return k.Column == i }) {
			c.KeepConstant() // such as the offset of lag
		}
	}
	return store, nil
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

// free releases the rows in memory and on disk.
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
		err = s.free() // the consumer may need this memory to continue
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

// Add stores a batch, and first spills a run if necessary. One batch is always accepted, so that a sort makes progress
// while another operator holds the whole budget.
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

// sortRowBytes is the most that ordering takes for a row besides its key: two entries, the end
// of the key and four row numbers.
const sortRowBytes = 2*16 + 8 + 4*4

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

// sortSpace is the working memory of one sort.
type sortSpace struct {
	acct             *mem.Account
	entries, scratch []sortEntry
}

func (w *sortSpace) alloc(n int) error {
	var err error
	w.entries, err = mem.Grow[sortEntry](w.acct, nil, n)
	if err != nil {
		return err
	}
	w.entries = w.entries[:n]
	w.scratch, err = mem.Grow[sortEntry](w.acct, nil, n)
	if err != nil {
		return err
	}
	w.scratch = w.scratch[:n]
	return nil
}

func (w *sortSpace) free() {
	w.entries = mem.Free(w.acct, w.entries)
	w.scratch = mem.Free(w.acct, w.scratch)
}
