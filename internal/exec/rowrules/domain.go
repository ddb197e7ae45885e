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
	table  *catalog.Table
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
	d := Domains{table: t, budget: budget}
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
			return d, sqlstate.ForAnyRow(err)
		}
		for _, test := range tests {
			violated, err := exec.Compile(test.Violated, schema)
			if err != nil {
				return d, sqlstate.ForAnyRow(err)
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
		d.failed, err = quota.Filter(ctx, t.violated, b, d.failed[:0])
		if err != nil {
			return blame(err, d.table, t.Constraint)
		}
		if len(d.failed) > 0 {
			return d.violation(t)
		}
	}
	return nil
}

func (d *Domains) violation(t domainTest) error {
	reason := sqlstate.BadValue
	switch t.Code {
	case sqlstate.CheckViolation:
		reason = sqlstate.FailedCheck
	case sqlstate.NotNullViolation:
		reason = sqlstate.NullValue
	}
	object := sqlstate.Object{Table: d.table.Name, Column: d.table.Columns[t.ordinal].Name, Constraint: t.Constraint}
	return sqlstate.New(t.Code, "%s", t.Message).Because(reason, object)
}

// OnlyAssigned stops checking the domains of the columns that keep their values. Unlike a table's check, a domain applies only
// to new values.
func (r *Rules) OnlyAssigned(assigns func(ordinals []int) bool) {
	r.domains.tests = slices.DeleteFunc(r.domains.tests, func(t domainTest) bool { return !assigns([]int{t.ordinal}) })
}
