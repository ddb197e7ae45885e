// Package rowrules applies a table's definition to the rows that are written to it. It
// trims the values of CHAR, rounds times, computes generated columns, and enforces NOT NULL, lengths, domains and CHECK constraints. It refuses a
// row for which the expression of an index fails.
// Every write path calls it before routing rows to tablets.
package rowrules

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/indexkey"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Rules are the compiled rules of one table for one statement. They are not safe for
// concurrent use.
type Rules struct {
	table     *catalog.Table
	budget    *exec.Budget
	fitted    computed // the columns whose values are trimmed or rounded
	generated computed
	domains   Domains
	violated  []*exec.Evaluator // true where the CHECK at the same place fails
	keys      []*indexkey.Key   // of the indexes whose expressions can fail
	failed    []int32           // scratch of check
}

// computed has the new values of some columns.
type computed struct {
	ordinals []int
	values   []*exec.Evaluator // by place in ordinals
}

func (c *computed) add(ordinal int, e planner.Expr, schema *arrow.Schema) error {
	compiled, err := exec.Compile(e, schema)
	c.ordinals, c.values = append(c.ordinals, ordinal), append(c.values, compiled)
	return err
}

// New compiles the rules of a table. Computed text is charged to the budget.
func New(ctx context.Context, t *catalog.Table, budget *exec.Budget) (*Rules, error) {
	r, err := compile(ctx, t, budget)
	return r, sqlstate.ForAnyRow(err)
}

func compile(ctx context.Context, t *catalog.Table, budget *exec.Budget) (*Rules, error) {
	domains, err := NewDomains(ctx, t, budget)
	if err != nil {
		return nil, err
	}
	r := &Rules{table: t, budget: budget, domains: domains}
	for _, x := range t.Indexes {
		if !x.Computed() || x.Keyless() {
			continue
		}
		key, err := indexkey.Of(ctx, t, x)
		if err != nil {
			return nil, err
		}
		if key.CanFail() {
			r.keys = append(r.keys, key)
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Declared == (catalog.Declared{}) || c.Generated != "" {
			continue
		}
		if e := bind.Fitted(&planner.Column{Index: i, Name: c.Name, DataType: c.Type, Null: true}, c); e != nil {
			if err := r.fitted.add(i, e, t.ArrowSchema()); err != nil {
				return nil, err
			}
		}
	}
	if !t.HasRowExpressions() {
		return r, nil
	}
	schema := t.ArrowSchema()
	for i := range t.Columns {
		if t.Columns[i].Generated == "" {
			continue
		}
		e, err := bind.Generated(ctx, t, &t.Columns[i])
		if err != nil {
			return nil, err
		}
		if err := r.generated.add(i, e, schema); err != nil {
			return nil, err
		}
	}
	for _, check := range t.Checks {
		e, err := bind.Violates(ctx, t, check)
		if err != nil {
			return nil, err
		}
		compiled, err := exec.Compile(e, schema)
		if err != nil {
			return nil, err
		}
		r.violated = append(r.violated, compiled)
	}
	return r, nil
}

// GeneratedFrom returns the ordinals of the columns that a table's generated columns read.
func GeneratedFrom(ctx context.Context, t *catalog.Table) (ordinals []int, err error) {
	for i := range t.Columns {
		if t.Columns[i].Generated == "" {
			continue
		}
		e, err := bind.Generated(ctx, t, &t.Columns[i])
		if err != nil {
			return nil, err
		}
		ordinals = append(ordinals, planner.ColumnsOf(e, len(t.Columns))...)
	}
	return ordinals, nil
}

// Generate passes the rows of b to emit with their generated columns computed. The
// first columns of b are the table's, in physical types. Further ones are kept. emit
// may be called several times, and its batch is valid during the call.
func (r *Rules) Generate(ctx context.Context, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	if len(r.fitted.values) == 0 {
		return r.compute(ctx, &r.generated, b, emit)
	}
	return r.compute(ctx, &r.fitted, b, func(b *columnar.Batch) error { return r.compute(ctx, &r.generated, b, emit) })
}

// compute passes the rows of b to emit with the new values of some columns.
func (r *Rules) compute(ctx context.Context, c *computed, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	if len(c.values) == 0 {
		return emit(b)
	}
	columns := slices.Clone(b.Cols)
	var emitted error
	err := exec.EvalInPieces(ctx, r.budget, c.values, b, func(values *columnar.Batch) error {
		for i, at := range c.ordinals {
			columns[at] = values.Cols[i]
		}
		emitted = emit(&columnar.Batch{Cols: columns, Len: values.Len, Sel: values.Sel})
		return emitted
	})
	if err == nil || emitted != nil || c == &r.fitted {
		return err
	}
	return blame(err, r.table, "")
}

// Apply is Generate, but fails at the first row that violates a constraint.
func (r *Rules) Apply(ctx context.Context, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	return r.Generate(ctx, b, func(rows *columnar.Batch) error {
		if err := r.check(ctx, rows); err != nil {
			return err
		}
		for _, key := range r.keys {
			if err := key.Eval(ctx, r.budget, rows, func(*columnar.Batch) error { return nil }); err != nil {
				return key.Blame(err)
			}
		}
		return emit(rows)
	})
}
