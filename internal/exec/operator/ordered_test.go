package operator_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
)

// morselScan has morsels whose rows all hold the morsel's number.
type morselScan struct {
	morsels, batches, taken int
	rows                    func(morsel int) (int, error) // of each batch
}

type morselPart struct {
	scan         *morselScan
	order        operator.Morsels
	morsel, left int
	values       [columnar.BatchRows]int64
}

func (s *morselScan) merged(budget *mem.Budget) operator.Operator {
	var parts []operator.Operator
	var scans []operator.OrderedScan
	for range 5 {
		part := &morselPart{scan: s}
		parts, scans = append(parts, part), append(scans, part)
	}
	return operator.NewOrderedMerge(parts, scans, true, budget)
}

func (*morselPart) Schema() *arrow.Schema { return vectest.Schema(catalog.BigInt) }
func (*morselPart) Close() error          { return nil }

func (p *morselPart) KeepOrder(m operator.Morsels) bool {
	p.order = m
	return p.scan.batches == 1
}

func (p *morselPart) Next(context.Context) (*columnar.Batch, error) {
	if p.left == 0 && !p.order.Begin(func() bool {
		p.morsel, p.left = p.scan.taken, p.scan.batches
		p.scan.taken++
		return p.morsel < p.scan.morsels
	}) {
		return nil, nil
	}
	p.left--
	n, err := p.scan.rows(p.morsel)
	for i := range n {
		p.values[i] = int64(p.morsel)
	}
	return &columnar.Batch{Len: n, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: n, Data: columnar.Bytes(p.values[:n])}}}, err
}

func TestOrderedMergeReturnsRowsAndErrorsInOrder(t *testing.T) {
	failure, sizes := errors.New("a bad row"), []int{0, 1, 4096, 0, 0, 700, 2000}
	for _, limit := range []int64{1, 1 << 18, 1 << 30} {
		for _, batches := range []int{1, 3} {
			budget := mem.NewBudget("test", limit, nil)
			scan := func(morsels int) operator.Operator {
				return (&morselScan{morsels: morsels, batches: batches, rows: func(m int) (int, error) {
					if m == 100 {
						return 0, failure
					}
					return sizes[m%len(sizes)], nil
				}}).merged(budget)
			}
			op := operator.NewOrderedUnion([]operator.Operator{scan(100), scan(0), scan(200)}, budget)
			var got, want []int64
			for m := range 100 {
				want = append(want, slices.Repeat([]int64{int64(m)}, batches*sizes[m%len(sizes)])...)
			}
			b, err := op.Next(t.Context())
			for ; b != nil; b, err = op.Next(t.Context()) {
				got = append(got, columnar.Values[int64](b.Cols[0])...)
			}
			if !errors.Is(err, failure) || !slices.Equal(got, slices.Repeat(want, 2)) || op.Close() != nil {
				t.Errorf("limit %d, %d batches: %d rows of %d, or in another order, and then %v", limit, batches, len(got), 2*len(want), err)
			}
			vectest.MustBeEmpty(t, budget)
		}
	}
}

func TestOrderedMergeBoundsItsBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget := mem.NewBudget("test", 8<<20, nil)
		scan := &morselScan{morsels: 1 << 30, batches: 4, rows: func(int) (int, error) { return 4096, nil }}
		op := scan.merged(budget)
		vectest.Must(op.Next(t.Context()))
		synctest.Wait()
		if used := budget.Used(); used < 1<<20 || used > 5<<18 {
			t.Errorf("the parts have stopped at %d bytes, want about an eighth of the limit", used)
		}
		if err := op.Close(); err != nil {
			t.Error(err)
		}
		vectest.MustBeEmpty(t, budget)
	})
}
