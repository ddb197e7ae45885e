package rowrules

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Domains are the compiled constraints of the domains of a table's columns. They are not safe for concurrent use.
type Domains struct {
	budget *exec.Budget
	tests  []domainTest
	failed []int32 // scratch of Check
}

type domainTest struct {
	bind.DomainTest
	ordinal  int
	violated *exec.Evaluator
}

// NewDomains compiles the domains of a table. A materialized view stores whatever its query returns.
func NewDomains(ctx context.Context, t *catalog.Table, budget *exec.Budget) (Domains, error) {
	d := Domains{budget: budget}
	if t.View != nil || !catalog.HasDomains(t.Columns) {
		return d, nil
	}
	schema := t.ArrowSchema()
	for i := range t.Columns {
		if t.Columns[i].Domain == nil {
			continue
		}
		tests, err := bind.DomainTests(ctx, t, i)
		if err != nil {
			return d, err
		}
		for _, test := range tests {
			violated, err := exec.Compile(test.Violated, schema)
			if err != nil {
				return d, err
			}
			d.tests = append(d.tests, domainTest{test, i, violated})
		}
	}
	return d, nil
}

// Check fails if a value violates its domain. The first columns of b are the table's.
func (d *Domains) Check(ctx context.Context, b *columnar.Batch) (err error) {
	if len(d.tests) == 0 {
		return nil
	}
	quota := &kernel.TextQuota{Budget: d.budget}
	defer quota.Close()
	for _, t := range d.tests {
		eval.SetQuota(quota, t.violated)
		if d.failed, err = quota.Filter(ctx, t.violated, b, d.failed[:0]); err != nil {
			return blame(err, InCheck, t.Constraint)
		}
		if len(d.failed) > 0 {
			return sqlstate.New(t.Code, "%s", t.Message)
		}
	}
	return nil
}

// OnlyAssigned stops checking the domains of the columns that keep their values. Unlike a table's check, a domain applies only
// to new values.
func (r *Rules) OnlyAssigned(assigns func(ordinals []int) bool) {
	r.domains.tests = slices.DeleteFunc(r.domains.tests, func(t domainTest) bool { return !assigns([]int{t.ordinal}) })
}
