package sorting_test

import (
	"testing"

	"skein/internal/base/invariants/invariantstest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/planner"
)

func TestAssertionOfMergeInputsFires(t *testing.T) {
	for name, c := range map[string]struct {
		key  func(row int) int64
		keys []planner.SortKey
	}{
		"in the first key":  {func(row int) int64 { return int64(-row) }, []planner.SortKey{{Column: 0}}},
		"in the second key": {func(int) int64 { return 0 }, []planner.SortKey{{Column: 0}, {Column: 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			invariantstest.Expect(t, "input 0 of a merge is not sorted", func() {
				schema, batches := exectest.Numbered(4, c.key)
				inputs := []operator.Operator{&exectest.Source{Output: schema, Batches: batches}, &exectest.Source{Output: schema}}
				merged, err := sorting.NewMerge(inputs, c.keys, -1, nil)
				if err != nil {
					t.Fatal(err)
				}
				_, _ = merged.Next(t.Context())
			})
		})
	}
}
