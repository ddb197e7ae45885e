package agg_test

import (
	"context"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestGroupsOfChangingLayouts groups by a text column whose batches come with
// and without a dictionary in the same reused vector, as a join gathers them.
func TestGroupsOfChangingLayouts(t *testing.T) {
	g := vectest.NewGenerator(4)
	schema := vectest.Schema(catalog.Text)
	calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "n"}}
	var batches []*columnar.Batch
	var rows []vectest.Row
	reused := &columnar.Vector{}
	for i := range 6 {
		v := g.Plain(catalog.Text, 1000+100*i)
		if i%2 == 0 {
			v = g.Dictionary(catalog.Text, 1000+100*i)
		}
		batches = append(batches, &columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len})
		rows = append(rows, vectest.RowsOf(batches[i])...)
	}
	source := &gatheringOp{Source: exectest.Source{Output: schema, Batches: batches}, reused: reused}
	agg := vectest.Must(aggtest.TwoPhase([]operator.Operator{source}, []int{0}, calls, nil))
	vectest.EqualTexts(t, vectest.SortedTexts(exectest.Drain(t, agg)), vectest.SortedTexts(aggtest.NaiveGroups(rows, schema, []int{0}, calls)))
}

// gatheringOp puts every batch of one column into the same vector.
type gatheringOp struct {
	exectest.Source
	reused *columnar.Vector
}

func (o *gatheringOp) Next(ctx context.Context) (*columnar.Batch, error) {
	b, err := o.Source.Next(ctx)
	if b == nil || err != nil {
		return nil, err
	}
	sel := make([]int32, b.Len)
	for i := range sel {
		sel[i] = int32(i)
	}
	o.reused = columnar.Gather(b.Cols[0], sel, o.reused)
	return &columnar.Batch{Cols: []*columnar.Vector{o.reused}, Len: b.Len}, nil
}
