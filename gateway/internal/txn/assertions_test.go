package txn

import (
	"context"
	"math"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionsFire(t *testing.T) {
	commit := func(f *fixture) error { return f.tx.commit(context.Background()) }
	violations := map[string]func(*fixture){
		"a snapshot goes back": func(f *fixture) {
			f.tx.Snapshot.at = math.MaxUint64
			f.tx.Snapshot.take()
		},
		"is out of order": func(f *fixture) {
			f.tx.Writes.top(f.table).level = 1
			f.tx.Writes.top(f.table)
		},
		"is buffered twice": func(f *fixture) {
			layer := f.tx.Writes.top(f.table)
			layer.keys = map[string]struct{}{"k": {}}
			layer.add(layer)
		},
		"before their foreign keys are checked": func(f *fixture) {
			later := newLayer(f.table, 1)
			later.unchecked.Remove(catalog.Reference{Key: catalog.ForeignKey{ParentColumns: []int{1}}}, constraint.Many())
			f.tx.Writes.top(f.table).add(later)
		},
		"without the statement lock": func(f *fixture) { _ = commit(f) },
		"commits with 2 levels":      func(f *fixture) { _ = f.write(func(context.Context) error { return commit(f) }) },
		"without some of its writes": func(f *fixture) {
			must(f.t, f.insert(1))
			clear(f.tx.Writes.levels[0])
			f.tx.statementLock <- struct{}{}
			_ = commit(f)
		},
	}
	for want, violate := range violations {
		t.Run(want, func(t *testing.T) { invariantstest.Expect(t, want, func() { violate(newFixture(t)) }) })
	}
}
