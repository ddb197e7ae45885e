package aggregate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Selection names the functions by which several workers find an exact quantile. Both take the arguments of the
// quantile, and then a weight: the number of rows that the row stands for. SQL cannot call them.
type Selection struct {
	// Ranges takes the number of a range of values in place of the value. It lists the ranges that decide the result.
	Ranges string
	// Weighted returns the quantile.
	Weighted string
}

// addSelection derives the Selection of a quantile function.
func (q quantile) addSelection(name string, params int) *Selection {
	add := func(name string, result TypeRule, emit func(Groups, *columnar.Vector) error) string {
		phaseFuncs[name] = &Func{
			Name: name, Params: make([]Param, params+1), Sorted: true, Result: result,
			Holistic: &Holistic{Supports: resultIs(result), Emit: emit},
		}
		return name
	}
	result := func(args []arrow.DataType) arrow.DataType { return quantileResult(args[:params]) }
	return &Selection{
		Ranges:   add(name+".ranges", always(arrow.ListOf(catalog.Integer)), q.emitRanges),
		Weighted: add(name+".weighted", result, q.emitWeighted),
	}
}

func (q quantile) emitWeighted(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	return q.forEachWeighted(groups, func(n int, nth func(int) int32) error {
		return q.appendResult(groups.Args[:len(groups.Args)-1], n, nth, out)
	})
}

// emitRanges computes the quantile of the range numbers, and lists the numbers that this reads.
func (q quantile) emitRanges(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	args := groups.Args[:len(groups.Args)-1]
	discarded := columnar.Vector{Type: shapedLike(args[len(args)-1].Type(), args[0].Type())}
	return q.forEachWeighted(groups, func(n int, nth func(int) int32) error {
		defer endValue(out)
		ResetVector(&discarded)
		return q.appendResult(args, n, func(rank int) int32 {
			row := nth(rank)
			appendStored(out.Children[0], args[0], row)
			return row
		}, &discarded)
	})
}

// forEachWeighted loads the fraction of each group. It calls f with the group's weight, and with a function that
// finds the row of a rank.
func (q *quantile) forEachWeighted(groups Groups, f func(n int, nth func(int) int32) error) error {
	last := len(groups.Args) - 1
	weights := vec.BytesAs[int64](groups.Args[last].Fixed())
	var ends []int // by row of the group: the weight up to and with it
	defer func() { mem.Free(groups.Account, ends) }()
	for g := range groups.len() {
		rows, n := groups.rows(g), 0
		if err := mem.Extend(groups.Account, &ends, len(rows)); err != nil {
			return err
		}
		for i, row := range rows {
			n += int(weights[row])
			ends[i] = n
		}
		if n > 0 {
			q.loadFraction(groups.Args[:last], rows[0])
		}
		if err := f(n, func(rank int) int32 {
			at, _ := slices.BinarySearch(ends[:len(rows)], rank+1)
			return rows[at]
		}); err != nil {
			return err
		}
	}
	return nil
}
