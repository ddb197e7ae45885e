package window

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// topNOp drops rows that cannot be among the first n of their window partition, before the
// sort. It keeps the prefixes of each partition's n best rows so far. Rows that tie with
// the last of them pass.
type topNOp struct {
	input  operator.Operator
	key    planner.SortKey
	n      int
	acct   *mem.Account
	groups *hashing.Grouper // nil after the operator has given up
	best   []uint64         // n per partition: complements of the prefixes, descending
	words  []uint64
	sel    []int32
	out    columnar.Batch
}

// The operator's table must stay in the cache, or it costs as much as the sort.
const (
	maxTopN     = 128
	maxTopNKept = 1 << 18
)

// RankLimit returns the n for which a filter above the window keeps only rows of rank n or
// better. It returns 0 if there is none, or if a function reads later rows.
func RankLimit(op *planner.WindowOp, filter planner.Expr) int {
	first := op.Schema.NumFields() - len(op.Calls)
	call, ok := filter.(*planner.Call)
	if !ok || slices.ContainsFunc(op.Calls, func(c planner.WindowCall) bool { return c.Func != planner.RowNumber && c.Func != planner.Rank }) {
		return 0
	}
	if call.Func == "and" {
		for _, arg := range call.Args {
			if n := RankLimit(op, arg); n > 0 {
				return n
			}
		}
	}
	compare, ok := kernel.ComparisonOf(call.Func)
	if !ok || len(call.Args) != 2 {
		return 0
	}
	a, b := call.Args[0], call.Args[1]
	if _, ok := a.(*planner.Literal); ok {
		a, b, compare = b, a, compare.Flip()
	}
	column, _ := a.(*planner.Column)
	literal, _ := b.(*planner.Literal)
	if column == nil || literal == nil || column.Index < first || compare != kernel.EQ && compare != kernel.LE && compare != kernel.LT {
		return 0
	}
	if n, ok := literal.Value.(int64); ok && n > 0 && n <= maxTopN {
		return int(n)
	}
	return 0
}

// NewTopN returns an operator for the input of a window whose RankLimit is n.
func NewTopN(input operator.Operator, op *planner.WindowOp, n int, budget *mem.Budget) (operator.Operator, error) {
	if len(op.PartitionBy) == 0 || len(op.OrderBy) == 0 {
		return input, nil
	}
	t := &topNOp{input: input, key: op.OrderBy[0], n: n, acct: budget.Account("top-n per partition")}
	if err := execerr.CheckOrdinals("window key", append([]int{t.key.Column}, op.PartitionBy...), input.Schema()); err != nil {
		return nil, err
	}
	if !sorting.HasPrefixes(input.Schema().Field(t.key.Column).Type) {
		return input, nil
	}
	if scan, column := operator.ScanBelow(input, t.key.Column); scan != nil {
		scan.ReadInOrder(planner.SortKey{Column: column, Descending: t.key.Descending, NullsFirst: t.key.NullsFirst}, nil)
	}
	var err error
	t.groups, err = hashing.NewGrouper(input.Schema(), op.PartitionBy, t.acct)
	return t, err
}

func (t *topNOp) Schema() *arrow.Schema { return t.input.Schema() }

func (t *topNOp) Close() error {
	t.giveUp()
	return t.input.Close()
}

func (t *topNOp) giveUp() {
	t.groups, t.best = nil, nil
	t.acct.Close()
}

func (t *topNOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		b, err := t.input.Next(ctx)
		if b == nil || err != nil || t.groups == nil || len(t.best) > maxTopNKept+t.n*columnar.BatchRows {
			t.giveUp()
			return b, err
		}
		ids, err := t.groups.Assign(b, func(groups int) error { return mem.Extend(t.acct, &t.best, groups*t.n) })
		if mem.IsOutOfMemory(err) {
			t.giveUp()
			return b, nil
		} else if err != nil {
			return nil, err
		}
		if t.choose(b, ids); len(t.sel) > 0 {
			t.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: t.sel}
			return &t.out, nil
		}
	}
}

func (t *topNOp) choose(b *columnar.Batch, ids []int32) {
	t.words, t.sel = vec.Resize(t.words, len(ids)), t.sel[:0]
	sorting.Prefixes(t.words, b.Cols[t.key.Column], b.Sel, t.key)
	for i, id := range ids {
		best, word, at := t.best[int(id)*t.n:][:t.n], ^t.words[i], t.n-1
		if word < best[at] {
			continue
		}
		for ; at > 0 && best[at-1] < word; at-- {
			best[at] = best[at-1]
		}
		best[at], t.sel = word, append(t.sel, int32(vec.RowAt(b.Sel, i)))
	}
}
