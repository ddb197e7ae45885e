package tabledef

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// DomainTests returns the constraints of a domain over a column of t. In them, now() is as in DefaultIn.
func DomainTests(ctx context.Context, o *catalog.Object, t *catalog.Table, ordinal int) ([]querybind.DomainTest, error) {
	tests, err := querybind.DomainTests(ctx, o, uncheckedColumn(t, ordinal))
	for i := 0; err == nil && i < len(tests); i++ {
		tests[i].Violated, err = atCurrentTime(ctx, tests[i].Violated)
	}
	return tests, err
}

func uncheckedColumn(t *catalog.Table, ordinal int) planner.Expr {
	c := &t.Columns[ordinal]
	return &planner.Column{Index: ordinal, Name: c.Name, DataType: c.Type, Null: true}
}

func domainsReadClock(ctx context.Context, t *catalog.Table) (bool, error) {
	for i := range t.Columns {
		if o := t.Columns[i].Domain; o != nil {
			tests, err := querybind.DomainTests(ctx, o, uncheckedColumn(t, i))
			if err != nil || slices.ContainsFunc(tests, func(t querybind.DomainTest) bool { return planner.HasParams(t.Violated) }) {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// DomainPlan returns the plan that fences off the writers of a table, and checks its columns of a domain against the result
// of AlterDomain. The plan changes nothing.
func DomainPlan(t *catalog.Table, unproven *catalog.Object) *AlterPlan {
	p := &AlterPlan{Method: ByValidation, Table: t, domains: map[int]*catalog.Object{}}
	for i := range t.Columns {
		if c := &t.Columns[i]; c.HasDomain(unproven.ID) {
			p.domains[c.ID] = unproven
		}
	}
	return p
}

// validateDomain makes the statement check the values of a column against its domain, if it has one.
func validateDomain(a *alterer, c *catalog.Column) {
	if c.Domain != nil {
		a.plan.domains[c.ID] = c.Domain
		a.needs(ByValidation)
	}
}

// domainValidations returns the queries that find values which violate the domains of a plan. rows has the columns of its Table.
func domainValidations(ctx context.Context, p *AlterPlan, rows planner.Node) (list []Validation, _ error) {
	for at, c := range p.Table.Columns {
		if p.domains[c.ID] == nil {
			continue
		}
		tests, err := DomainTests(ctx, p.domains[c.ID], p.Table, at)
		if err != nil {
			return nil, err
		}
		for _, t := range tests {
			list = append(list, validation(rows, t.Violated, sqlstate.New(t.Code, "%s, in column %q of table %q", t.Message, c.Name, p.Table.Name).
				WithHint("Update those rows first. A new column needs a default that the domain allows.").
				About(sqlstate.Object{Table: p.Table.Name, Column: c.Name, Constraint: t.Constraint})))
		}
	}
	return list, nil
}

// copiedColumns returns the columns of the table that a rewrite fills. The meta group restores their full domains.
func copiedColumns(p *AlterPlan, locked *catalog.Table) []catalog.Column {
	columns := slices.Clone(p.Table.Columns)
	for i, c := range columns {
		if p.Past == nil && p.values[c.ID] == nil && p.domains[c.ID] == nil && locked.ColumnByID(c.ID) >= 0 {
			columns[i].Domain = c.Domain.ForStoredValues()
		}
	}
	return columns
}
