package cost

import (
	"slices"

	"skein/planner/internal/logical"
)

// Unnest estimates the rows after their lists are expanded.
func (e Estimate) Unnest(n *logical.Unnest) Estimate {
	passed := n.Passed()
	e.Columns = slices.Clone(e.Columns[:passed])
	for _, f := range logical.OutputFields(n)[passed:] {
		e.Columns = append(e.Columns, Column{width: TypeWidth(f.Type), NullFraction: -1})
	}
	var width float64
	for _, c := range e.Columns {
		width += c.width
	}
	e.Rows, e.base = SaturatingMul(e.Rows, n.Fanout), SaturatingMul(e.base, n.Fanout)
	e.Bytes = ToCount(float64(e.Rows) * width)
	return e
}
