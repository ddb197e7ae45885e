package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/vec"
)

const (
	// maxFailedAttempts bounds the evaluations that may fail for one batch. An error costs hundreds of times as much as a value.
	maxFailedAttempts = 64
	// maxSpeculatedBytes bounds the mean size of the values, which a join will store for rows that it may never return.
	maxSpeculatedBytes = 512
)

// speculateNode evaluates planner.SpeculateFunc. It may return NULL for any row, so it raises no error of any class.
// The operator notices a cancellation itself.
type speculateNode struct {
	arg                  node
	rows, passed, failed []int32
	failures             int // in the current batch
	picker               picker
}

func (n *speculateNode) typ() arrow.DataType { return n.arg.typ() }

func (n *speculateNode) ownPicker() *picker { return &n.picker }

func (n *speculateNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	n.rows = vec.AppendRows(n.rows[:0], sel, b.Len)
	v, err := n.arg.eval(b, sel)
	if err != nil {
		v = n.evalPassing(b, sel)
	}
	if v == nil || isBulky(v, n.rows) {
		return columnar.NewNull(n.typ(), b.Len), nil
	}
	return v, nil
}

// evalPassing evaluates the rows that do not fail. It returns nil if it gives up.
func (n *speculateNode) evalPassing(b *columnar.Batch, sel []int32) *columnar.Vector {
	n.passed, n.failed, n.failures = n.passed[:0], n.failed[:0], 0
	n.bisect(b, n.rows)
	if len(n.passed) == 0 {
		return nil
	}
	v, err := n.arg.eval(b, n.passed)
	if err != nil {
		return nil
	}
	n.picker.start(b, sel)
	n.picker.take(v, n.passed)
	n.picker.take(columnar.NewNull(n.typ(), b.Len), n.failed)
	v, err = n.picker.finish(n.typ(), b.Len)
	if err != nil {
		return nil
	}
	return v
}

// bisect divides rows, whose evaluation has failed, into passed and failed ones.
func (n *speculateNode) bisect(b *columnar.Batch, rows []int32) {
	n.failures++
	if len(rows) <= 1 || n.failures > maxFailedAttempts {
		n.failed = append(n.failed, rows...)
		return
	}
	for _, half := range [][]int32{rows[:len(rows)/2], rows[len(rows)/2:]} {
		_, err := n.arg.eval(b, half)
		switch {
		case err == nil:
			n.passed = append(n.passed, half...)
		case IsDataError(err):
			n.bisect(b, half)
		default: // A limit was reached, and smaller parts would only repeat the work.
			n.failed = append(n.failed, half...)
		}
	}
}

// isBulky reports whether the values of some rows are too long to keep.
func isBulky(v *columnar.Vector, rows []int32) bool {
	if columnar.Width(v.Type) > 0 {
		return false
	}
	bytes := 0
	for _, row := range rows {
		if !v.IsNull(int(row)) {
			bytes += len(v.BytesAt(int(row)))
		}
	}
	return bytes > len(rows)*maxSpeculatedBytes
}
