package aggregate

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// entryPairs serves the aggregates that a repeated value cannot change. The zero value is ready.
type entryPairs struct {
	last         []int32 // by entry: the group of its latest row, or -1
	rows, groups []int32
}

// withoutRepeats drops the rows of a dictionary vector whose entry last came with the same group. The rows are not NULL.
// The results are valid until the next call.
func (p *entryPairs) withoutRepeats(v *columnar.Vector, rows, groups []int32) (keptRows, keptGroups []int32) {
	p.last, p.rows, p.groups = vec.Resize(p.last, v.Dict.Len), vec.Resize(p.rows, len(rows)), vec.Resize(p.groups, len(rows))
	vec.FillMissing(p.last, v.Dict.Len)
	n := 0
	for i, row := range rows {
		last, group := &p.last[v.Codes[row]], groups[i]
		p.rows[n], p.groups[n] = row, group
		n += kernel.BoolToInt(*last != group)
		*last = group
	}
	return p.rows[:n], p.groups[:n]
}
