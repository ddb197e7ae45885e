package eval

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// mask sets the bits of the rows for which a condition is true, selected or not. It returns false
// unless the condition consists of tests that read columns and literals, and that cannot fail.
func mask(n node, b *columnar.Batch, m kernel.Mask) bool {
	switch n := n.(type) {
	case *columnNode:
		v, err := n.eval(b, nil)
		if err == nil {
			kernel.MaskBooleans(m, v, b.Len, true)
			m.DropNulls(v, b.Len)
		}
		return err == nil
	case *callNode:
		return n.mask(b, m) || n.maskConstant(b, m)
	case *lateTerm:
		return n.mask(b, m)
	case *inNode:
		if n.negate && n.hasNull || !n.call.mask(b, m) {
			return false
		}
		if n.negate {
			m.Not()
			m.DropNulls(n.call.f.Args[0], b.Len)
		}
		return true
	case *logicNode:
		done := n.maskTerms(b, m, 0)
		return done == len(n.terms) || done > 0 && !n.or && m.Count(b.Len) == 0
	}
	return false
}

// isPlain reports whether a node has its values without computing anything.
func isPlain(n node) bool {
	switch n.(type) {
	case *columnNode, *literalNode:
		return true
	}
	return false
}

func (n *callNode) mask(b *columnar.Batch, m kernel.Mask) bool {
	for _, a := range n.args {
		if !isPlain(a) {
			return false
		}
	}
	if n.fn.Kernel == nil {
		return false
	}
	null, constant, err := n.load(b, nil)
	return err == nil && !null && !constant && n.maskLoaded(m)
}

// maskConstant is mask for a call that a constant NULL in its first argument decides, such as a path that a segment lacks.
func (n *callNode) maskConstant(b *columnar.Batch, m kernel.Mask) bool {
	if len(n.args) == 0 || !isPlain(n.args[0]) || n.fn.Volatile {
		return false
	}
	v, err := n.args[0].eval(b, nil)
	if err != nil || !vec.AllNull(v) || n.fn.NonStrict && len(n.args) > 1 {
		return false
	}
	if v, err = n.eval(b, nil); err == nil {
		m.Fill(!v.IsNull(0) && v.Data[0] != 0)
	}
	return err == nil
}

// maskLoaded is mask for the loaded frame, whose arguments may be of any kind.
func (n *callNode) maskLoaded(m kernel.Mask) bool {
	if k := n.dictionaryArg(); k >= 0 {
		// Whether a large dictionary is worth evaluating depends on the selection.
		v := n.f.Args[k]
		if v.Dict.Len > n.f.N && (n.entry == nil || n.entry.dict != v.Dict) || !n.literalOthers(k) {
			return false
		}
		if _, ok, err := n.entries(); !ok || err != nil || !n.entry.maskable {
			return false
		}
		n.entry.masker.Mask(m, v.Codes[:n.f.N])
	} else if n.fn.Masker == nil || !n.fn.Masker.Mask(&n.f, m) {
		return false
	}
	for i := 0; i < len(n.f.Args) && !n.fn.NonStrict; i++ {
		m.DropNulls(n.f.Args[i], n.f.N)
	}
	return true
}

// maskTerms combines the masks of the first terms, and returns their number. It stops at a term
// without a mask, and when fewer than least rows are left.
func (n *logicNode) maskTerms(b *columnar.Batch, m kernel.Mask, least int) int {
	if !mask(n.terms[0], b, m) {
		return 0
	}
	n.term = n.term.For(b.Len)
	for k, t := range n.terms[1:] {
		switch {
		case least > 0 && m.Count(b.Len) < least || !mask(t, b, n.term):
			return k + 1
		case n.or:
			m.Or(n.term)
		default:
			m.And(n.term)
		}
	}
	return len(n.terms)
}
