package agg

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// inOrder adapts a decomposable function to a call with ORDER BY. The rows are collected
// and sorted, and then folded. in describes the call's arguments.
func inOrder(f *aggregate.Func, in aggregate.Input) (*aggregate.Holistic, error) {
	var batch columnar.Batch
	for i := range in.Columns {
		in.Columns[i] = i
		batch.Cols = append(batch.Cols, &columnar.Vector{})
	}
	state, err := f.New(in)
	if err != nil {
		return nil, err
	}
	var ids []int32
	emit := func(groups aggregate.Groups, out *columnar.Vector) error {
		defer state.Free()
		n := len(groups.Offsets) - 1
		if err := mem.Overcommit(in.Account, func() error { return state.Reserve(n) }); err != nil {
			return err
		}
		for at, g := groups.Offsets[0], int32(0); at < groups.Offsets[n]; {
			rows := rowstore.BatchRows(groups.Args, groups.Order[at:groups.Offsets[n]])
			for i, arg := range groups.Args {
				arg.Gather(rows, batch.Cols[i])
			}
			batch.Len, ids = len(rows), ids[:0]
			for range rows {
				for at >= groups.Offsets[g+1] {
					g++
				}
				ids, at = append(ids, g), at+1
			}
			if err := cmp.Or(state.Update(&batch, ids), mem.Interrupted(in.Account)); err != nil {
				return err
			}
		}
		return state.EmitResult(0, n, out)
	}
	supports := func(_ []arrow.DataType, result arrow.DataType) bool { return state.CanReturn(result) }
	return &aggregate.Holistic{Supports: supports, Emit: emit}, nil
}
