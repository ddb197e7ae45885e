package dml

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/coordinator"
	"skein/internal/exec/rowrules"
)

// withGenerated returns a function that computes the generated columns of rows and
// passes them on. The writer does that itself, but RETURNING and ON CONFLICT need the
// values too. The first columns of the rows must be the target table's.
func (c *change) withGenerated(ctx context.Context, next func(context.Context, *columnar.Batch) error) coordinator.BatchFunc {
	t := c.w.Table()
	emit := func(b *columnar.Batch) error { return next(ctx, b) }
	if !slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return c.Generated != "" }) {
		return emit
	}
	rules, err := rowrules.New(c.env.Context(ctx), t, c.executor.budget)
	return func(b *columnar.Batch) error {
		if err != nil {
			return err
		}
		return rules.Generate(ctx, b, emit)
	}
}

// returnStored adds written rows to the result of RETURNING.
func (c *change) returnStored(ctx context.Context, b *columnar.Batch) error {
	if c.result == nil {
		return nil
	}
	return c.withGenerated(ctx, c.result.add)(b)
}
