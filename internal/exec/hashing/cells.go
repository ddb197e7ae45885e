package hashing

import (
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// cellsPerRow bounds the cells by the rows that have been grouped.
const cellsPerRow = 8

// cellCache is a direct-mapped cache of group ids, for keys whose columns each have few values. Each combination of
// column codes indexes one cell of an array. Only the first row of a cell is hashed and looked up. Several cells may
// have the same group.
type cellCache struct {
	acct    *mem.Account
	domains []domain // by key column
	groups  []int32  // by cell: 1 + its group, 0 if unknown, -1 while it is probed; empty without a layout
	scratch codeScratch

	cells  []int32 // of the batch
	rows   []int32 // by selected row: its position in cells
	probes []int32 // the first row of each unknown cell
	places []int32 // the cell of each probe

	seen, resumeAt int // rows
	tried, wasted  int // of this trial: rows, and the work that was not saved, in rows
}

// load writes the groups of the rows in known cells to ids, and lists the probes for the
// others. It returns false if the shortcut does not apply.
func (c *cellCache) load(cols []*columnar.Vector, sel, ids []int32) bool {
	n := len(ids)
	c.seen += n
	if n == 0 || c.seen < max(c.resumeAt, threshold.CellWarmUpRows.Int()) {
		return false
	}
	if trial := threshold.CellTrialRows.Int(); c.tried >= trial || 2*c.wasted > trial { // This much wasted work fails the trial early.
		pays := 2*c.wasted <= c.tried
		c.tried, c.wasted = 0, 0
		if !pays {
			return c.suspend()
		}
	}
	if len(c.groups) == 0 || !c.encode(cols, sel, n) {
		if !c.layOut(cols, sel, n, true) && !c.layOut(cols, sel, n, false) || !c.encode(cols, sel, n) {
			return c.suspend()
		}
		c.wasted += n/4 + len(c.groups)/32 + threshold.CellLayoutRows.Int()
	}
	c.probes, c.places = c.probes[:0], c.places[:0]
	if c.lookUp(ids) {
		c.tried += n
		return true
	}
	c.listProbes(vec.Rows(sel, n), ids)
	c.tried, c.wasted = c.tried+n, c.wasted+len(c.probes)
	return true
}

// listProbes lists the first row of each unknown cell. With a large dictionary, known and unknown cells alternate at
// random, so the loops have no branch.
func (c *cellCache) listProbes(rows, ids []int32) {
	probes, places := vec.Resize(c.probes, len(ids)), vec.Resize(c.places, len(ids))
	unknown := 0
	for i, id := range ids {
		probes[unknown] = int32(i)
		unknown += kernel.BoolToInt(id < 0)
	}
	first := 0
	for _, i := range probes[:unknown] {
		cell := c.cells[c.rows[i]]
		probes[first], places[first] = rows[i], cell
		first += kernel.BoolToInt(c.groups[cell] == 0)
		c.groups[cell] = -1
	}
	c.probes, c.places = probes[:first], places[:first]
}

// resolve completes ids, given the groups of the probes.
func (c *cellCache) resolve(found, ids []int32) {
	groups := c.groups
	for i, cell := range c.places {
		groups[cell] = found[i] + 1
	}
	c.lookUp(ids)
}

// lookUp writes the group of each row's cell to ids, or -1. It reports whether all are known.
//
//go:noinline
func (c *cellCache) lookUp(ids []int32) bool {
	groups, cells, all := c.groups, c.cells, int32(0)
	for i, row := range c.rows[:len(ids)] {
		id := groups[cells[row]] - 1
		ids[i], all = id, all|id
	}
	return all >= 0
}

// invalidate must be called when group ids are reassigned.
func (c *cellCache) invalidate() { c.groups = mem.Free(c.acct, c.groups) }

// suspend disables the cache for a number of rows. It returns false.
func (c *cellCache) suspend() bool {
	c.invalidate()
	c.resumeAt = c.seen + min(c.seen, threshold.CellRestRows.Int())
	return false
}

// encode computes the cell of each row. It returns false if a value lies outside the layout.
func (c *cellCache) encode(cols []*columnar.Vector, sel []int32, n int) bool {
	// Dense loops over all dictionary codes cost less than picking most of them.
	c.rows = vec.Rows(nil, n)
	if sel != nil && 4*n >= cols[0].Len && !slices.ContainsFunc(cols, func(v *columnar.Vector) bool { return v.Dict == nil || v.Const || v.Valid != nil }) {
		c.rows, sel, n = sel, nil, int(sel[n-1])+1
	}
	c.cells = vec.Resize(c.cells, n)
	clear(c.cells)
	stride := int32(1)
	for i, v := range cols {
		d := &c.domains[i]
		if !d.addCodes(c.cells, stride, v, sel, &c.scratch) {
			return false
		}
		stride *= d.size + 1
	}
	return true
}

// layOut fits the domains to a batch and empties the cells. With keep, the domains also
// cover their earlier values. It returns false if there would be too many cells.
func (c *cellCache) layOut(cols []*columnar.Vector, sel []int32, n int, keep bool) bool {
	c.domains, c.groups = kernel.Sized(c.domains, len(cols)), c.groups[:0]
	size := 1
	for i, v := range cols {
		if !c.domains[i].fit(v, sel, n, keep, &c.scratch) {
			return false
		}
		if size *= int(c.domains[i].size) + 1; size > min(threshold.Cells.Int(), cellsPerRow*c.seen) {
			return false
		}
	}
	if size <= cap(c.groups) {
		c.groups = c.groups[:size]
		clear(c.groups)
		return true
	}
	c.invalidate()
	groups, err := mem.Grow[int32](c.acct, nil, size)
	if err == nil { // if memory is short, the hash table will report the error
		c.groups = groups[:size]
	}
	return err == nil
}
