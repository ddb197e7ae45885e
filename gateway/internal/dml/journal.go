package dml

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ownchanges"
	"skein/internal/exec/rowrules"
)

// journal records the changes of one table that a volatile function of the statement reads.
type journal struct {
	tables      ownchanges.Changes
	rules       *rowrules.Rules // compiled for the first new row
	remove, add coordinator.BatchFunc
	hasRemoved  bool
	// holds is set while a query scans the tables. The rows then wait in held.
	holds bool
	held  []func() error
}

func (j *journal) record(to coordinator.BatchFunc, rows *columnar.Batch) error {
	if !j.holds {
		return to(rows)
	}
	rows = rows.Clone()
	j.held = append(j.held, func() error { return to(rows) })
	return nil
}

// holding runs f, and records its changes only afterwards.
func (j *journal) holding(f func() error) error {
	j.holds = true
	err := f()
	for _, record := range j.held {
		if err == nil {
			err = record()
		}
	}
	j.holds, j.held = false, nil
	return err
}

// delete deletes the rows whose tablets and ids are the first columns of a batch.
func (c *change) delete(rows *columnar.Batch) error {
	j := c.journals[c.w.Table().ID]
	if err := c.w.Delete(rows); err != nil || j == nil || rows.Rows() == 0 {
		return err
	}
	j.hasRemoved = true
	return j.record(j.remove, &columnar.Batch{Cols: rows.Cols[:2], Len: rows.Len, Sel: rows.Sel})
}

// recordWritten adds written rows to the journal of their table, if it has one. replaced is as for write.
func (c *change) recordWritten(ctx context.Context, rows *columnar.Batch, replaced []*columnar.Vector) (err error) {
	j := c.journals[c.w.Table().ID]
	if j == nil {
		return nil
	}
	if replaced == nil {
		replaced = slices.Repeat([]*columnar.Vector{columnar.NewNull(catalog.BigInt, rows.Len)}, 2)
	}
	if j.rules == nil {
		j.rules, err = rowrules.New(c.env.Context(ctx), c.w.Table(), c.executor.budget)
		if err != nil {
			return err
		}
	}
	rows = &columnar.Batch{Cols: slices.Concat(rows.Cols, replaced), Len: rows.Len, Sel: rows.Sel}
	return j.rules.Generate(ctx, rows, func(stored *columnar.Batch) error { return j.record(j.add, stored) })
}
