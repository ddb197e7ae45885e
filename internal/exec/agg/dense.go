package agg

import (
	"context"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/base/keyrange"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// A dense aggregate indexes its states by an integer key, whose range the plan names. An update is so cheap that several
// parts share one array, so a worker sends fewer states. They leave in key order, which makes them cheap to route and
// to combine. NULL, keys outside the range, and all rows without memory for the array go to ordinary aggregates.

const (
	// partsPerArray bounds the parts that take turns to update one array.
	partsPerArray = 4
	// The array is made once the parts have met about one in arrayAfterShare of its keys. A runtime filter may leave far fewer
	// groups than the planner expects.
	arrayAfterShare = 64
	// The arrays cannot spill, so together they take at most one in arrayBudgetShare of the budget.
	arrayBudgetShare = 8
	// stateBytes bounds the size of a state that a dense aggregate may have.
	stateBytes = 32
)

// stateArray holds the states of the keys from low on.
type stateArray struct {
	column int // of the key in the input
	low    int64
	keys   int
	room   int64 // the most bytes that it may take

	passed   atomic.Int64 // states that the parts have returned from outside the array
	allocate sync.Once
	ready    atomic.Bool
	mu       sync.Mutex   // held during an update
	holder   *aggregateOp // has the states and their account, and reads no input
	present  []uint64     // a bitmap of the keys that have rows

	writers, users atomic.Int32 // parts whose input has not ended, and parts that are not closed
}

// ShareArrays replaces results of NewPartial, which have not begun, by the parts of a dense aggregate.
func ShareArrays(parts []operator.Operator, op *planner.PartialAggregate, budget *mem.Budget) error {
	arrays := (len(parts) + partsPerArray - 1) / partsPerArray
	for sharing := range slices.Chunk(parts, partsPerArray) {
		holder, err := NewPartial(sharing[0].(*aggregateOp).input, op, budget)
		if err != nil {
			return err
		}
		array, err := newStateArray(holder.(*aggregateOp), op.DenseLow, op.DenseCount, arrays)
		if err != nil {
			return err
		}
		for i, part := range sharing {
			rest := part.(*aggregateOp)
			rest.input = &arrayWriter{Operator: rest.input, array: array, held: rest.len}
			sharing[i] = array.newPart(rest)
		}
	}
	return nil
}

// CombineInArray replaces the inputs of a final aggregate by parts that combine most states with equal keys beforehand. States
// in key order take so little time that all parts share one array.
func CombineInArray(parts []operator.Operator, op *planner.FinalAggregate, budget *mem.Budget) error {
	schema := parts[0].Schema()
	holder, err := newAggregate(parts[0], op.GroupBy, schema, mem.NewSpillingAccount(budget, "aggregation", 0))
	if err != nil {
		return err
	}
	at := len(op.GroupBy)
	for _, call := range op.Calls {
		state, err := NewMerger(call, schema, at, holder.acct)
		if err != nil {
			return err
		}
		out := aggOutput{state: state, first: at, width: len(aggregate.Get(call.Func).State)}
		holder.states, holder.calls, at = append(holder.states, state), append(holder.calls, out), at+out.width
	}
	array, err := newStateArray(holder, op.DenseLow, op.DenseCount, 1)
	if err != nil {
		return err
	}
	for i, part := range parts {
		parts[i] = array.newPart(&arrayWriter{Operator: part, array: array, held: func() int { return 0 }})
	}
	return holder.check("dense", at)
}

// newStateArray returns one of so many arrays of an operator, still without memory.
func newStateArray(holder *aggregateOp, low int64, keys uint32, arrays int) (*stateArray, error) {
	oneKey := holder.groups != nil && len(holder.groups.KeyColumns()) == 1
	if !oneKey || !keyrange.Supports(holder.schema.Field(0).Type) || keys > math.MaxInt32 {
		return nil, execerr.Malformed("an aggregate with the states %s cannot have an array of %d keys", holder.schema, keys)
	}
	room := mem.Limit(mem.BudgetOf(holder.acct)) / arrayBudgetShare / int64(arrays)
	return &stateArray{column: holder.groups.KeyColumns()[0], low: low, keys: int(keys), room: room, holder: holder}, nil
}

// newPart returns a part for an operator that is, or reads, a writer of the array.
func (s *stateArray) newPart(rest operator.FilterPusher) *densePart {
	s.writers.Add(1)
	s.users.Add(1)
	return &densePart{rest: rest, array: s}
}

// reserve makes the array ready, if there is memory for it.
func (s *stateArray) reserve() {
	a := s.holder
	if int64(s.keys)*int64(1+stateBytes*len(a.states)) > s.room {
		return
	}
	if mem.Extend(a.acct, &s.present, (s.keys+63)/64) != nil || a.reserveStates(s.keys) != nil {
		s.present = mem.Free(a.acct, s.present)
		a.resetGroups()
		return
	}
	mem.NotePath(a.acct, fastpath.ArrayGroups)
	s.ready.Store(true)
}

// update adds the selected rows of a batch, whose keys are low + ids.
func (s *stateArray) update(b *columnar.Batch, ids []int32) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	present := s.present
	for _, id := range ids {
		present[id>>6] |= 1 << (id & 63)
	}
	for _, state := range s.holder.states {
		if err := state.Update(b, ids); err != nil {
			return err
		}
	}
	return nil
}

// batch returns the states of those ids in [lo, hi) that have rows, or nil if none has.
func (s *stateArray) batch(lo, hi int) *columnar.Batch {
	out := &s.holder.out
	sel, n := vec.Resize(out.Sel, hi-lo), 0
	for from := lo; from < hi; from = (from | 63) + 1 {
		for word := s.present[from>>6] >> (from & 63) & (1<<(hi-from) - 1); word != 0; word &= word - 1 {
			sel[n] = int32(from - lo + bits.TrailingZeros64(word))
			n++
		}
	}
	out.Len, out.Sel = hi-lo, sel[:n]
	if n == 0 {
		return nil
	}
	if keys := vec.FixedOutput(out.Cols[0], out.Len); keys.Type.ID() == arrow.INT32 {
		countFrom(columnar.Values[int32](keys), s.low+int64(lo))
	} else {
		countFrom(columnar.Values[int64](keys), s.low+int64(lo))
	}
	for _, call := range s.holder.calls {
		call.state.EmitState(lo, hi, out.Cols[call.first:call.first+call.width])
	}
	return out
}

func countFrom[T int32 | int64](values []T, first int64) {
	for i := range values {
		values[i] = T(first) + T(i)
	}
}

// arrayWriter adds the rows of its input to an array, and returns those that the array does not take.
type arrayWriter struct {
	operator.Operator
	array *stateArray
	held  func() int // counts the groups that its reader has not yet returned

	words                []uint64
	ids, inside, outside []int32
	out                  columnar.Batch
}

func (w *arrayWriter) Next(ctx context.Context) (*columnar.Batch, error) {
	if w.held()+int(w.array.passed.Load()) >= w.array.keys/arrayAfterShare {
		w.array.allocate.Do(w.array.reserve)
	}
	for {
		b, err := w.Operator.Next(ctx)
		if b == nil || err != nil || b.Rows() == 0 || !w.array.ready.Load() {
			return b, err
		}
		if w.divide(b); len(w.ids) > 0 {
			if err := w.array.update(&w.out, w.ids); err != nil {
				return nil, err
			}
		}
		w.out.Sel = w.outside
		if len(w.outside) > 0 {
			return &w.out, nil
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
}

// divide sets out and ids to the rows of b that the array takes, and outside to the others.
func (w *arrayWriter) divide(b *columnar.Batch) {
	v, low, keys := b.Cols[w.array.column], uint64(w.array.low), uint64(w.array.keys)
	w.out, w.words, w.ids, w.outside = *b, vec.Resize(w.words, b.Rows()), vec.Resize(w.ids, b.Rows()), w.outside[:0]
	hashing.LoadWords(w.words, v, b.Sel)
	ids, farthest := w.ids[:len(w.words)], uint64(0)
	for i, word := range w.words {
		ids[i], farthest = int32(word-low), max(farthest, word-low)
	}
	if farthest < keys && !vec.MayHaveNulls(v) {
		return
	}
	w.ids, w.inside = w.ids[:0], w.inside[:0]
	for i, row := range vec.Rows(b.Sel, b.Len) {
		if id := w.words[i] - low; id < keys && !v.IsNull(int(row)) {
			w.ids, w.inside = append(w.ids, int32(id)), append(w.inside, row)
		} else {
			w.outside = append(w.outside, row)
		}
	}
	w.out.Sel = w.inside
}

// PushFilter implements operator.FilterPusher.
func (w *arrayWriter) PushFilter(col int, f *operator.DynamicFilter) bool {
	w.Operator = operator.PushFilter(w.Operator, col, f)
	return true
}

// densePart returns the states that are not in the array. The last part to finish then returns those of the array.
type densePart struct {
	rest    operator.FilterPusher
	array   *stateArray
	ended   bool // rest has no more states
	closed  bool
	at, end int // the ids that are left to emit
}

func (p *densePart) Schema() *arrow.Schema { return p.rest.Schema() }

func (p *densePart) Next(ctx context.Context) (*columnar.Batch, error) {
	if !p.ended {
		b, err := p.rest.Next(ctx)
		if err != nil {
			return nil, err
		}
		if b != nil {
			p.array.passed.Add(int64(b.Rows()))
			return b, nil
		}
		p.ended = true
		if p.array.writers.Add(-1) == 0 && p.array.ready.Load() {
			p.end = p.array.keys
		}
	}
	for p.at < p.end {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		lo := p.at
		p.at = min(lo+threshold.BatchRows.Int(), p.end)
		if b := p.array.batch(lo, p.at); b != nil {
			return b, nil
		}
	}
	return nil, nil
}

// PushFilter implements operator.FilterPusher.
func (p *densePart) PushFilter(col int, f *operator.DynamicFilter) bool {
	return col == 0 && p.rest.PushFilter(col, f)
}

func (p *densePart) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	if s := p.array; s.users.Add(-1) == 0 {
		s.holder.acct.Close()
		s.holder, s.present = nil, nil
	}
	return p.rest.Close()
}
