package agg

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// distinctState passes to another state, per group, only the first row with
// each combination of arguments.
type distinctState struct {
	wrapped
	cols   []int
	groups *hashing.Grouper // by group id and arguments
	gids   []int32
	ids    []int32
	batch  columnar.Batch
}

func newDistinctState(inner aggregate.Accumulator, cols []int, schema *arrow.Schema, acct *mem.Account) (aggregate.Accumulator, error) {
	fields := []arrow.Field{{Name: "group", Type: catalog.Integer}}
	keys := []int{0}
	for i, c := range cols {
		fields = append(fields, schema.Field(c))
		keys = append(keys, i+1)
	}
	groups, err := hashing.NewGrouper(arrow.NewSchema(fields, nil), keys, acct)
	return &distinctState{wrapped: wrapped{inner}, cols: cols, groups: groups}, err
}

func (s *distinctState) Free() {
	s.Accumulator.Free()
	s.groups.Reset()
}

func (s *distinctState) Update(b *columnar.Batch, ids []int32) error {
	s.gids = vec.Resize(s.gids, b.Len)
	if ids == nil {
		clear(s.gids)
	}
	for i, id := range ids {
		s.gids[vec.RowAt(b.Sel, i)] = id
	}
	s.batch.Len, s.batch.Sel = b.Len, b.Sel
	s.batch.Cols = append(s.batch.Cols[:0], &columnar.Vector{Type: catalog.Integer, Len: b.Len, Data: columnar.Bytes(s.gids)})
	for _, c := range s.cols {
		s.batch.Cols = append(s.batch.Cols, b.Cols[c])
	}
	if _, err := s.groups.Assign(&s.batch, func(int) error { return nil }); err != nil {
		return err
	}
	sel := s.groups.NewRows()
	s.ids = s.ids[:0]
	for _, row := range sel {
		s.ids = append(s.ids, s.gids[row])
	}
	if len(sel) == 0 {
		return nil
	}
	return s.Accumulator.Update(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}, s.ids)
}
