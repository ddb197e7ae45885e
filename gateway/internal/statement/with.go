package statement

import (
	"cmp"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.ModifyingWith]{
		kind: "with", describe: describeWith,
		explain: func(*bind.ModifyingWith) (string, planner.Node) { return "WITH", nil }, // each step has a plan
		update:  byDML((*dml.Executor).With),
	})
}

// describeWith describes the main statement. If that is a query, the target is the first
// table that a step changes or locks.
func describeWith(b *bind.ModifyingWith) (compiler.Description, error) {
	d, err := Describe(b.Steps[b.Main].Statement)
	if d.Target == nil {
		d.Origins = nil // The origins could name the result of a step, which is no table.
	}
	for _, step := range b.Steps {
		target, _ := step.Target()
		if lock, ok := step.Statement.(*bind.LockRows); ok {
			target = lock.Table
		}
		d.Target = cmp.Or(d.Target, target)
	}
	return d, err
}
