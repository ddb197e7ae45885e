package operator_test

import (
	"context"
	"testing"

	"skein/columnar"
	"skein/internal/base/invariants/invariantstest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
)

// brokenSource returns one batch as it is.
type brokenSource struct {
	exectest.Source
	batch *columnar.Batch
}

func (s *brokenSource) Next(context.Context) (*columnar.Batch, error) { return s.batch, nil }

func TestAssertionsOfBatchesFire(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*columnar.Batch)
		want  string
	}{
		"missing column": {func(b *columnar.Batch) { b.Cols = b.Cols[:2] }, "returns 2 columns, but its schema has 3"},
		"repeated row":   {func(b *columnar.Batch) { b.Sel = []int32{1, 1} }, "selects row 1 after row 1"},
		"row past end":   {func(b *columnar.Batch) { b.Sel = []int32{4} }, "selects row 4"},
		"empty column":   {func(b *columnar.Batch) { b.Cols[1].Len = 0 }, "has not filled column 1"},
	} {
		t.Run(name, func(t *testing.T) {
			invariantstest.Expect(t, c.want, func() {
				schema, batches := exectest.Numbered(4, func(i int) int64 { return int64(i) })
				c.spoil(batches[0])
				source := &brokenSource{exectest.Source{Output: schema}, batches[0]}
				_, _ = operator.NewRoot(source, nil, mem.NewScanLease(nil)).Next(t.Context())
			})
		})
	}
}
