package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// logicNode is a conjunction or a disjunction of two or more terms. A term is
// evaluated only for rows that the terms before it have not decided.
type logicNode struct {
	terms []node
	or    bool

	out       columnar.Vector
	data      []byte
	valid     []byte
	open      openRows
	undecided []int32
	rows      [2][]int32

	bits, term kernel.Mask
	masked     []int32 // the rows that pass the terms with masks
}

func (c *compiler) logic(x *planner.Call) (node, error) {
	terms, err := c.compileAll(flattenLogic(x.Func, x.Args, nil))
	if err != nil {
		return nil, err
	}
	if len(terms) < 2 {
		return nil, execerr.Internalf("%s takes at least two arguments", x.Func)
	}
	for i, t := range terms {
		switch t.typ().ID() {
		case arrow.BOOL:
		case arrow.NULL:
			terms[i] = &literalNode{v: *columnar.NewNull(catalog.Boolean, 1)}
		default:
			return nil, execerr.Internalf("argument %d of %s has type %s", i+1, x.Func, t.typ())
		}
	}
	return &logicNode{terms: terms, or: x.Func == "or"}, nil
}

// flattenLogic turns nested calls of one associative operator into one list.
func flattenLogic(op string, args, dst []planner.Expr) []planner.Expr {
	for _, a := range args {
		if c, ok := a.(*planner.Call); ok && c.Func == op {
			dst = flattenLogic(op, c.Args, dst)
		} else {
			dst = append(dst, a)
		}
	}
	return dst
}

func (n *logicNode) typ() arrow.DataType { return catalog.Boolean }

// eval starts from the neutral value and lets each term decide rows (false for
// AND, true for OR) or make them NULL.
func (n *logicNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	decisive := kernel.BoolToByte(n.or)
	n.data = kernel.ScratchBytes(n.data, b.Len)
	for i := range n.data {
		n.data[i] = decisive ^ 1
	}
	n.valid = columnar.ResizeBitmap(n.valid, b.Len)
	nulls := false
	open := vec.AppendRows(n.undecided[:0], sel, b.Len)
	for k, t := range n.terms {
		if len(open) == 0 {
			break
		}
		from := open
		if k == 0 {
			from = sel // nil keeps the dense kernels
		}
		v, err := t.eval(b, from)
		if err != nil {
			return nil, err
		}
		mask := kernel.RowMask(v)
		kept := open[:0]
		for _, i := range open {
			switch {
			case v.IsNull(int(i)):
				columnar.ClearBit(n.valid, int(i))
				nulls = true
				kept = append(kept, i)
			case v.Data[int(i)&mask] != decisive:
				kept = append(kept, i)
			default:
				n.data[i] = decisive
				columnar.SetBit(n.valid, int(i))
			}
		}
		open = kept
	}
	n.undecided = open[:0]
	n.out = columnar.Vector{Type: catalog.Boolean, Len: b.Len, Data: n.data}
	if nulls {
		n.out.Valid = n.valid
	}
	return &n.out, nil
}

func (n *logicNode) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	done := 0
	if kernel.WorthMasking(sel, b.Len) {
		n.bits = n.bits.For(b.Len)
		if done = n.maskTerms(b, n.bits, kernel.BoolToInt(!n.or)*b.Len/fewMasked); done == len(n.terms) {
			return n.bits.AppendRows(dst, sel, b.Len), nil
		}
	}
	if n.or {
		return n.chooseOr(b, sel, dst)
	}
	if done > 0 {
		n.masked = n.bits.AppendRows(n.masked[:0], sel, b.Len)
		if len(n.masked) == 0 {
			return dst, nil
		} else if len(n.masked) < b.Len { // nil keeps the dense kernels
			sel = n.masked
		}
	}
	return n.chooseAnd(n.terms[done:], b, sel, dst)
}

// Once fewer than 1/fewMasked of the rows pass, a conjunction switches from masks to a selection.
const fewMasked = 24

// chooseAnd tries each term on the rows that all earlier ones accepted.
func (n *logicNode) chooseAnd(terms []node, b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	for k, t := range terms {
		last := k == len(terms)-1
		into := n.rows[k&1][:0]
		if last {
			into = dst
		}
		rows, err := choose(t, b, sel, into)
		switch {
		case IsDataError(err):
			return chooseDespiteErrors(terms[k:], b, sel, dst)
		case err != nil || last:
			return rows, err
		}
		n.rows[k&1] = rows
		if len(rows) == 0 {
			break
		}
		if sel != nil || len(rows) < b.Len { // nil keeps the dense kernels
			sel = rows
		}
	}
	return dst, nil
}

// chooseOr tries each term on the rows that no earlier one accepted.
func (n *logicNode) chooseOr(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	n.open.reset(sel, b.Len)
	for _, t := range n.terms {
		if n.open.count == 0 {
			break
		}
		var err error
		n.rows[0], err = choose(t, b, n.open.selection(), n.rows[0][:0])
		if err != nil {
			return nil, err
		}
		n.open.remove(n.rows[0])
	}
	return n.open.appendRemoved(dst), nil
}
