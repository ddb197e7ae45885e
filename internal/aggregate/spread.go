package aggregate

import (
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

func init() {
	result := always(catalog.Double)
	register(Func{Name: "entropy", Params: []Param{orderedParam}, Sorted: true, Result: result, Holistic: &Holistic{Supports: resultIs(result), Emit: emitEntropies}})
	register(Func{Name: "mad", Params: []Param{doubleParam}, Sorted: true, Result: result, Holistic: &Holistic{Supports: resultIs(result), Emit: emitDeviations}})
}

// emitEntropies writes the entropy of each group's values in bits.
func emitEntropies(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	var runs runScanner
	for g := range groups.len() {
		rows, begun, bits := groups.rows(g), 0, 0.0
		if len(rows) == 0 {
			appendNull(out)
			continue
		}
		endRun := func(end int) {
			share := float64(end-begun) / float64(len(rows))
			bits, begun = bits-share*math.Log2(share), end
		}
		if err := runs.scan(&groups, rows, func(_, start int) {
			if start > begun {
				endRun(start)
			}
		}); err != nil {
			return err
		}
		endRun(len(rows))
		appendFixed(out, bits)
	}
	return nil
}

// emitDeviations writes the median of each group's distances from its median.
func emitDeviations(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	var buffer []float64
	defer func() { mem.Free(groups.Account, buffer) }()
	var part columnar.Vector
	for g := range groups.len() {
		rows := groups.rows(g)
		if len(rows) == 0 {
			appendNull(out)
			continue
		}
		if err := mem.Extend(groups.Account, &buffer, max(len(rows), len(buffer))); err != nil {
			return err
		}
		values := buffer[:len(rows)]
		for at := 0; at < len(rows); {
			if err := mem.Interrupted(groups.Account); err != nil {
				return err
			}
			groups.Args[0].Gather(rowstore.BatchRows(groups.Args, rows[at:]), &part)
			floats := columnar.Values[float64](&part)
			for i := range part.Len {
				if part.Const {
					i = 0
				}
				values[at] = floats[i]
				at++
			}
		}
		median := func() float64 { return values[(len(values)-1)/2]/2 + values[len(values)/2]/2 }
		center := median()
		for i, x := range values {
			values[i] = math.Abs(x - center)
		}
		slices.Sort(values)
		appendFixed(out, median())
	}
	return nil
}
