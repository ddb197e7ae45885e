package ir

import (
	"slices"

	"skein/planner"
)

// NewVariant registers a shared subplan that returns the columns of c, and then the data
// errors that c would raise.
func (b *Builder) NewVariant(c *planner.Common, node planner.Node) *planner.Common {
	variant := &planner.Common{ID: b.NewCTEID(), Name: c.Name, Input: node}
	b.commons = slices.Insert(b.commons, slices.Index(b.commons, c)+1, variant)
	if b.originals == nil {
		b.originals = make(map[planner.CommonID]*planner.Common)
	}
	b.originals[variant.ID] = c
	return variant
}

// withoutRepeatedWork returns the shared subplans for main. If main needs both a subplan
// and its variant, the variant reads the subplan, whose errors are raised in any case.
func (b *Builder) withoutRepeatedWork(main planner.Node) []*planner.Common {
	if b.originals == nil {
		return b.commons
	}
	read := make(map[planner.CommonID]bool)
	var mark func(n planner.Node)
	mark = func(n planner.Node) {
		if scan, ok := n.(*planner.CommonScan); ok {
			read[scan.ID] = true
		}
		for _, in := range n.Inputs() {
			mark(in)
		}
	}
	mark(main)
	out := slices.Clone(b.commons)
	for i, c := range slices.Backward(out) {
		if original := b.originals[c.ID]; original != nil && read[original.ID] {
			p := Identity(c.Input)
			p.Input = original.Scan()
			for at := Width(p.Input); at < len(p.Exprs); at++ {
				p.Exprs[at] = &planner.Literal{DataType: p.Exprs[at].Type()}
			}
			out[i] = &planner.Common{ID: c.ID, Name: c.Name, Input: p}
		} else if read[c.ID] {
			mark(c.Input)
		}
	}
	return out
}
