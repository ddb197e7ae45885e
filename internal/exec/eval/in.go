package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// inNode is "arg [NOT] IN (constants)".
type inNode struct {
	call    *callNode // a total function of the argument: membership
	negate  bool
	hasNull bool // of the list: a miss is then NULL

	out   columnar.Vector
	valid []byte
	data  []byte
	bits  kernel.Mask
}

func (c *compiler) inList(x *planner.InList) (node, error) {
	arg, err := c.compile(x.Arg)
	if err != nil {
		return nil, err
	}
	n := &inNode{negate: x.Negate}
	var list []*columnar.Vector
	for _, l := range x.List {
		if l.Value == nil {
			n.hasNull = true
			continue
		}
		v, err := ConstVector(l, 1)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	if arg.typ().ID() == arrow.NULL {
		return &literalNode{v: *columnar.NewNull(catalog.Boolean, 1)}, nil
	}
	k, err := kernel.Membership(arg.typ(), list)
	if err != nil {
		return nil, err
	}
	n.call = &callNode{fn: scalar.Call{Kernel: k, Masker: kernel.MemberMask(arg.typ(), list), Total: true}, args: []node{arg}, dt: catalog.Boolean}
	return n, nil
}

func (n *inNode) typ() arrow.DataType { return catalog.Boolean }

func (n *inNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.call.eval(b, sel)
	if err != nil || (!n.negate && !n.hasNull) {
		return v, err
	}
	if v.Const && v.IsNull(0) {
		return v, nil
	}
	rows := v.Len
	if v.Const {
		rows = 1
	}
	n.data = kernel.ScratchBytes(n.data, rows)
	n.out = columnar.Vector{Type: catalog.Boolean, Len: v.Len, Const: v.Const, Valid: v.Valid, Data: n.data}
	if n.hasNull {
		n.valid = columnar.ResizeBitmap(n.valid, rows)
		if v.Valid != nil {
			n.valid = columnar.AndBitmaps(n.valid, n.valid, v.Valid, rows)
		}
		n.out.Valid = n.valid
	}
	flip := kernel.BoolToByte(n.negate)
	for i, hit := range v.Data[:rows] {
		n.data[i] = hit ^ flip
		if hit == 0 && n.hasNull {
			columnar.ClearBit(n.valid, i)
		}
	}
	return &n.out, nil
}

func (n *inNode) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	if !n.negate {
		return n.call.choose(b, sel, dst)
	}
	if kernel.WorthMasking(sel, b.Len) {
		n.bits = n.bits.For(b.Len)
		if mask(n, b, n.bits) {
			return n.bits.AppendRows(dst, sel, b.Len), nil
		}
	}
	v, err := n.eval(b, sel)
	if err != nil {
		return nil, err
	}
	return kernel.SelectTrue(v, b.Len, sel, dst), nil
}
