package mirror

import (
	"encoding/binary"
	"slices"
)

// changes is the net effect of consecutive changes to one table. It is applied in the order truncate, delete, insert.
// An UPDATE is recorded as a delete and an insert.
type changes struct {
	table *table
	// match lists the columns that identify a row: the replica identity, or else all published columns.
	match []int
	keyed bool
	// replaceAll means that all stored duplicates of a changed row are replaced, because only their generated values
	// may have changed.
	replaceAll bool
	// readBackBytes is the expected size of a row's unchanged values.
	readBackBytes int

	truncated bool
	// deleted has the keys of stored rows, for a table with a key.
	deleted []row
	// rows is indexed by the encoded match columns.
	rows    map[string]*pendingRow
	encoded []byte
	// arrived has the rows in the source's order, which is often key order. It also keeps the entries that were deleted
	// from rows.
	arrived []*pendingRow

	// sent counts the rows of the consecutive batches that could have been spooled. While it is
	// not 0, apply must run again before the commit.
	sent  int
	spool *spool // has earlier changes, or is nil
	// spoolDenied means that the user may not create a spool.
	spoolDenied bool
}

type pendingRow struct {
	values row
	// count is the number of duplicates to insert. In a table without a key, a negative count is the number to delete.
	count int
	// origin is the key of the stored row that has the unchanged values, or nil if there are none.
	origin row
}

func newChanges(t *table) *changes {
	c := &changes{table: t, keyed: len(t.identity()) > 0, readBackBytes: initialReadBackBytes}
	for _, name := range t.identity() {
		c.match = append(c.match, t.column(name))
	}
	for i, column := range t.Columns {
		if !c.keyed && t.root().sends(column.Name) {
			c.match = append(c.match, i)
		}
	}
	c.replaceAll = !c.keyed && !t.reproducible()
	c.reset()
	return c
}

func (c *changes) reset() {
	c.truncated, c.deleted, c.arrived, c.rows = false, nil, nil, map[string]*pendingRow{}
}

func (c *changes) truncate() {
	c.reset()
	c.truncated = true
}

// encode returns a row's index in c.rows, which is valid until the next call.
func (c *changes) encode(r row) []byte {
	c.encoded = c.encoded[:0]
	for _, i := range c.match {
		text := c.table.Columns[i].canonical(r[i].text)
		c.encoded = append(binary.AppendUvarint(append(c.encoded, byte(r[i].kind)), uint64(len(text))), text...)
	}
	return c.encoded
}

// add changes the number of copies of a row.
func (c *changes) add(r row, count int) *pendingRow {
	index := c.encode(r)
	p := c.rows[string(index)]
	if p == nil {
		p = &pendingRow{values: r}
		c.rows[string(index)], c.arrived = p, append(c.arrived, p)
	}
	p.count += count
	if p.count == 0 && !c.replaceAll {
		delete(c.rows, string(index))
	}
	return p
}

func (c *changes) insert(r row) { c.add(r, 1) }

// delete returns the pending row that it removed, or nil if the delete applies to a row that is stored in Skein.
func (c *changes) delete(old row) *pendingRow {
	if c.keyed && c.rows[string(c.encode(old))] == nil {
		c.deleted = append(c.deleted, old.pick(c.match))
		return nil
	}
	return c.add(old, -1)
}

// update takes nil for old if the key is unchanged. It reports whether values must be read from Skein.
func (c *changes) update(old, r row) (readBack bool) {
	if old == nil {
		old = r
	}
	r.fillFrom(old, false)
	before := c.delete(old)
	var origin row
	if before != nil {
		r.fillFrom(before.values, true)
		origin = before.origin
	} else {
		origin = c.deleted[len(c.deleted)-1]
	}
	p := c.add(r, 1)
	if r.incomplete() {
		p.origin = origin
	}
	return p.origin != nil && before == nil
}

// fillFrom copies r's unchanged values from old. It copies NULLs only if nulls is set, because a message's old tuple
// has NULL for omitted values.
func (r row) fillFrom(old row, nulls bool) {
	for i, c := range r {
		if c.kind == unchanged && (nulls || old[i].kind == present) {
			r[i] = old[i]
		}
	}
}

func (r row) incomplete() bool {
	return slices.ContainsFunc(r, func(c cell) bool { return c.kind == unchanged })
}
