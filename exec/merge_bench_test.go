package exec

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/planner"
)

var sortedSchema = arrow.NewSchema([]arrow.Field{{Name: "key", Type: catalog.BigInt}}, nil)

// sortedExchanges holds the sorted keys of each exchange.
type sortedExchanges [][]int64

func (s sortedExchanges) OpenExchange(_ context.Context, source *planner.ExchangeSource) (Operator, error) {
	return &sortedOp{s[source.Exchange]}, nil
}

type sortedOp struct{ keys []int64 }

func (s *sortedOp) Schema() *arrow.Schema { return sortedSchema }
func (s *sortedOp) Close() error          { return nil }

func (s *sortedOp) Next(context.Context) (*columnar.Batch, error) {
	n := min(len(s.keys), columnar.BatchRows)
	if n == 0 {
		return nil, nil
	}
	v := &columnar.Vector{Type: catalog.BigInt, Len: n, Data: columnar.Bytes(s.keys[:n])}
	s.keys = s.keys[n:]
	return &columnar.Batch{Len: n, Cols: []*columnar.Vector{v}}, nil
}

// BenchmarkMergeExchanges measures the coordinator's half of a sort and of a top-k.
func BenchmarkMergeExchanges(b *testing.B) {
	const rows = 1 << 17
	keys := []planner.SortKey{{}}
	for _, inputs := range []int{4, 32} {
		r := rand.New(rand.NewPCG(1, 1))
		exchanges := make(sortedExchanges, inputs)
		var sources []planner.Operator
		for i := range exchanges {
			for range rows / inputs {
				exchanges[i] = append(exchanges[i], r.Int64N(1e9))
			}
			slices.Sort(exchanges[i])
			sources = append(sources, &planner.ExchangeSource{Exchange: planner.ExchangeID(i), Schema: sortedSchema})
		}
		for name, top := range map[string]planner.Operator{
			"sort":  &planner.MergeSort{Keys: keys, Limit: -1, Sorted: true},
			"top-k": &planner.TopK{Keys: keys, K: rows * 9 / 10, First: int64(rows / inputs), Refill: true},
		} {
			b.Run(fmt.Sprintf("%s/%d", name, inputs), func(b *testing.B) {
				for b.Loop() {
					op, err := Build(b.Context(), append(sources, top), &Env{Exchanges: exchanges})
					if err != nil {
						b.Fatal(err)
					}
					drainBench(b, op)
				}
				reportRows(b, rows)
			})
		}
	}
}
