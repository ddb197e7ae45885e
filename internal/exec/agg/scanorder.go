package agg

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/aggregate"
	"skein/internal/exec/operator"
	"skein/planner"
)

// scanOrder chooses the order in which a scan reads its blocks for an aggregate. A function such
// as arg_max costs least if the winning rows come first.
type scanOrder struct {
	key    aggregate.SortKey
	wanted bool
	fixed  bool // a result depends on the order of arrival
}

func (o *scanOrder) add(f *aggregate.Func, in aggregate.Input, state aggregate.Accumulator) {
	if picker, ok := state.(aggregate.Picker); ok {
		if key, ok := picker.WinningOrder(); ok {
			if !o.wanted {
				o.key, o.wanted = key, true
			}
			return
		}
	}
	o.fixed = o.fixed || f.OrderSensitive || f.RoundsFloats && arrow.IsFloating(in.Types[0].ID())
}

func (o *scanOrder) request(input operator.Operator) {
	if !o.wanted || o.fixed {
		return
	}
	if scan, column := operator.ScanBelow(input, o.key.Column); scan != nil {
		scan.ReadBestFirst([]planner.SortKey{{Column: column, Descending: o.key.Descending, NullsFirst: o.key.NullsFirst}}, nil)
	}
}
