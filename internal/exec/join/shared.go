package join

import (
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Shared is a build side that further inputs can probe. It lasts until the last of its join's own parts is closed.
type Shared struct{ side *buildSide }

// Share returns the build side of a result of New. It returns nil unless the output for a probe row depends only on that
// row and on the set of build rows, and unless those can be read while they are probed.
func Share(part operator.Operator) *Shared {
	side := part.(*joinOp).build
	spec := side.spec
	nested := slices.ContainsFunc(side.input.Schema().Fields(), func(f arrow.Field) bool { return !isFlat(f.Type) })
	if spec.markBuild || spec.kind == planner.MarkJoin || spec.nearest != nil || len(spec.ranged) > 0 || nested {
		return nil
	}
	return &Shared{side}
}

func isFlat(dt arrow.DataType) bool {
	return columnar.Width(dt) > 0 || coltype.LayoutOf(dt) == coltype.Bytes
}

// Size returns the rows and bytes of the side, and whether it has loaded without spilling. The caller is an input of one
// of the join's parts, which reads it only after the attempt to load.
func (s *Shared) Size() (rows int, bytes int64, loaded bool) {
	side := s.side
	if side.err != nil || side.spill != nil || side.store == nil {
		return 0, 0, false
	}
	for _, column := range side.store.Cols {
		fixed := columnar.Width(column.Type()) * side.store.Len()
		bytes += int64(fixed + column.RangeBytes(0, side.store.Len()))
	}
	return side.store.Len(), bytes, true
}

// Rows yields the rows of a loaded side, without those whose NULL keys match nothing.
func (s *Shared) Rows() iter.Seq[*columnar.Batch] {
	return func(yield func(*columnar.Batch) bool) {
		store := s.side.store
		for lo, hi := 0, 0; lo < store.Len(); lo = hi {
			hi = rowstore.BatchEnd(store.Cols, lo, store.Len())
			b := &columnar.Batch{Len: hi - lo, Cols: vec.ForSchema(s.side.input.Schema())}
			store.View(lo, hi, b.Cols)
			if !yield(b) {
				return
			}
		}
	}
}

// Probe joins a further input with a loaded side. It is safe for concurrent use.
func (s *Shared) Probe(input operator.Operator) (operator.Operator, error) {
	side := s.side
	j := &joinOp{spec: side.spec, build: side, probe: input, borrows: true}
	if err := j.prepare(); err != nil {
		return nil, err
	}
	for i, f := range side.filters {
		if f != nil {
			j.probe = operator.PushFilter(j.probe, side.spec.probeKeys[i], f)
		}
	}
	return j, nil
}
