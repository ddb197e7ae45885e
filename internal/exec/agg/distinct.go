package agg

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// groupPairs numbers the combinations of a group and the arguments of a call.
type groupPairs struct {
	cols    []int
	schema  *arrow.Schema // the group id, and then the arguments
	numbers *hashing.Grouper
	gids    []int32 // by row of the last batch
	batch   columnar.Batch
}

func newGroupPairs(cols []int, schema *arrow.Schema, acct *mem.Account) (_ *groupPairs, err error) {
	fields := []arrow.Field{{Name: "group", Type: catalog.Integer}}
	keys := []int{0}
	for i, c := range cols {
		fields = append(fields, schema.Field(c))
		keys = append(keys, i+1)
	}
	p := &groupPairs{cols: cols, schema: arrow.NewSchema(fields, nil)}
	p.numbers, err = hashing.NewGrouper(p.schema, keys, acct)
	return p, err
}

// assign returns the number of each selected row. Nil ids mean group 0.
func (p *groupPairs) assign(b *columnar.Batch, ids []int32) ([]int32, error) {
	p.gids = vec.Resize(p.gids, b.Len)
	if ids == nil {
		clear(p.gids)
	}
	for i, id := range ids {
		p.gids[vec.RowAt(b.Sel, i)] = id
	}
	p.batch.Len, p.batch.Sel = b.Len, b.Sel
	p.batch.Cols = append(p.batch.Cols[:0], &columnar.Vector{Type: catalog.Integer, Len: b.Len, Data: columnar.Bytes(p.gids)})
	for _, c := range p.cols {
		p.batch.Cols = append(p.batch.Cols, b.Cols[c])
	}
	return p.numbers.Assign(&p.batch, func(int) error { return nil })
}

// distinctState passes to another state, per group, only the first row with
// each combination of arguments.
type distinctState struct {
	wrapped
	pairs *groupPairs
	ids   []int32
}

func newDistinctState(inner aggregate.Accumulator, cols []int, schema *arrow.Schema, acct *mem.Account) (aggregate.Accumulator, error) {
	pairs, err := newGroupPairs(cols, schema, acct)
	return &distinctState{wrapped: wrapped{inner}, pairs: pairs}, err
}

func (s *distinctState) Free() {
	s.Accumulator.Free()
	s.pairs.numbers.Reset()
}

func (s *distinctState) Update(b *columnar.Batch, ids []int32) error {
	if _, err := s.pairs.assign(b, ids); err != nil {
		return err
	}
	sel := s.pairs.numbers.NewRows()
	s.ids = s.ids[:0]
	for _, row := range sel {
		s.ids = append(s.ids, s.pairs.gids[row])
	}
	if len(sel) == 0 {
		return nil
	}
	return s.Accumulator.Update(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}, s.ids)
}
