package exectest

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
)

// Consume drains outputs, each in a goroutine.
func Consume(outputs []operator.Operator) ([][]vectest.Row, []error) {
	rows, errs := make([][]vectest.Row, len(outputs)), make([]error, len(outputs))
	var wg sync.WaitGroup
	for i, o := range outputs {
		wg.Go(func() { rows[i], errs[i] = DrainCtx(context.Background(), o) })
	}
	wg.Wait()
	return rows, errs
}

// Drain reads an operator to its end, checks every batch and closes it.
func Drain(t *testing.T, op operator.Operator) []vectest.Row {
	t.Helper()
	rows, err := DrainCtx(context.Background(), op)
	if err != nil {
		t.Fatalf("draining: %v", err)
	}
	return rows
}

// DrainCtx is like Drain, but takes a context and returns the error.
func DrainCtx(ctx context.Context, op operator.Operator) (rows []vectest.Row, err error) {
	defer func() {
		if e := op.Close(); err == nil {
			err = e
		}
	}()
	for {
		b, err := op.Next(ctx)
		if err != nil || b == nil {
			return rows, err
		}
		if len(b.Cols) != op.Schema().NumFields() {
			return nil, fmt.Errorf("batch of %d columns, schema of %d", len(b.Cols), op.Schema().NumFields())
		}
		for i, v := range b.Cols {
			if !arrow.TypeEqual(v.Type, op.Schema().Field(i).Type) {
				return nil, fmt.Errorf("column %d is %s, not %s", i, v.Type, op.Schema().Field(i).Type)
			}
			if v.Len < b.Len {
				return nil, fmt.Errorf("column %d has %d values in a batch of %d", i, v.Len, b.Len)
			}
		}
		rows = append(rows, vectest.RowsOf(b)...)
	}
}
