package operator

import (
	"slices"

	"skein/columnar"
	"skein/internal/exec/eval"
)

// Screen returns the rows of a batch that its consumer may still want, or its Sel. Only some columns have their values.
type Screen func(*columnar.Batch) ([]int32, error)

// ScreenRows makes op, if it is a projection, compute some columns first, and the others only for the rows that pass a
// screen. It is called before the first Next.
func ScreenRows(op Operator, columns []int, screen Screen) {
	switch op := op.(type) {
	case *splitOp:
		ScreenRows(op.input, columns, screen)
	case *meterOp:
		ScreenRows(op.input, columns, screen)
	case *projectOp:
		op.screenBy(columns, screen)
	}
}

func (p *projectOp) screenBy(columns []int, screen Screen) {
	screened := make([]bool, len(p.exprs))
	var first, later []*eval.Evaluator
	for i, ev := range p.exprs {
		screened[i] = ev != nil && !slices.Contains(columns, i) && !needsAllRows(p.planned[i])
		if screened[i] {
			later = append(later, ev)
		} else {
			first = append(first, ev)
		}
	}
	if later != nil {
		p.screen, p.screened = screen, screened
		eval.ShareIndexes(first...)
		eval.ShareIndexes(later...)
	}
}

// evalScreened narrows the output to the rows that pass the screen, and computes their remaining columns.
func (p *projectOp) evalScreened(b *columnar.Batch) (err error) {
	p.out.Sel, err = p.screen(&p.out)
	if err != nil || p.out.Rows() == 0 {
		return err
	}
	left := &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: p.out.Sel}
	for i := 0; i < len(p.exprs) && err == nil; i++ {
		if p.screened[i] {
			p.out.Cols[i], err = p.exprs[i].Eval(left)
		}
	}
	return err
}
