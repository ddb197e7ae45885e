package storage

import (
	"bytes"
	"slices"

	"skein/catalog"
	"skein/internal/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// keyCheck compares the keys of a transaction's segments with committed rows, with each other, and with prepared
// transactions. It resolves equal keys by each segment's conflict mode.
//
// The reported key is part of the command's result, so it must not depend on how a replica has compacted its rows. It
// is the smallest conflicting key of the first new segment that has a conflict. A conflict with a prepared transaction
// may yet disappear, so it is reported only if there is no other.
type keyCheck struct {
	a    *applier
	tx   *transaction
	e    *effect
	held []*rowid.Set // rows that prepared transactions delete
	sets []*keySet    // of the new segments, those checked so far and the current
	// emptied has the first row ids of large segments in which the transaction leaves no row.
	emptied rowid.Set
	// waits is the smallest key whose conflict depends on a prepared
	// transaction.
	waits []byte
}

// checkKeys computes the effect of segments, or reports a key conflict. The segments in checked are known to have no
// conflict.
func (a *applier) checkKeys(tx *transaction, checked, segments []*stagedSegment) (*sqlstate.Error, error) {
	c := &keyCheck{a: a, tx: tx, e: tx.effect}
	for _, other := range a.st.txns {
		if other != tx && other.prepared {
			c.held = append(c.held, &other.effect.rows, &other.effect.locked)
		}
	}
	manifest.LocateDense(a.st.manifest, &c.e.rows, func(i int, rows manifest.Rows) {
		if seg := a.st.manifest[i]; rows.Count() == seg.LiveRows() && !seg.Deletes.HasAny(rows) {
			c.emptied.Add(seg.FirstRow)
		}
	})
	for _, s := range checked {
		c.add(s)
	}
	for _, s := range segments {
		set := c.add(s)
		check := c.strict
		if set.patched {
			c.e.inserted += uint64(s.meta.Rows - s.holes().Count())
			check = func(set *keySet) ([]byte, error) { return c.againstEarlier(set, nil) }
		} else if s.mode != command.OnConflictError {
			check = func(set *keySet) ([]byte, error) { return nil, c.lenient(set, s.mode) }
		}
		if dup, err := check(set); err != nil || len(dup) > 0 {
			if err != nil {
				return nil, err
			}
			return rowid.DuplicateKey(s.meta.WithNumerics(a.t.Table()), dup), nil
		}
	}
	if err := c.againstPrepared(); err != nil {
		return nil, err
	}
	if c.waits != nil {
		return heldKey(a.t.Table(), c.waits), nil
	}
	for _, set := range c.sets {
		if len(set.dead) > 0 {
			c.e.dead[set.seq] = set.dead
		}
	}
	c.e.rows.Or(&c.e.replaced)
	return nil, nil
}

// add appends the set of a segment, less the rows that the transaction has deleted again.
func (c *keyCheck) add(s *stagedSegment) *keySet {
	set := &keySet{a: c.a, id: s.id, meta: s.meta, seq: s.seq, patched: s.patch != nil, dead: slices.Clone(c.e.dead[s.seq])}
	c.sets = append(c.sets, set)
	return set
}

// smaller returns the smaller of two keys. An empty key counts as the greatest.
func smaller(a, b []byte) []byte {
	if len(a) > 0 && (len(b) == 0 || bytes.Compare(a, b) <= 0) {
		return a
	}
	return b
}

// strict returns the smallest key of the set that already exists, or an empty key.
func (c *keyCheck) strict(set *keySet) (best []byte, err error) {
	best = set.meta.Key.Duplicate
	c.e.inserted += uint64(set.meta.Rows)
	err = c.committed(set, func(seg *manifest.Entry, key []byte, row, other int) bool {
		if len(best) > 0 && bytes.Compare(key, best) >= 0 {
			return false
		}
		if set.dead.Has(row) {
			return true
		}
		switch c.state(seg, other) {
		case rowGone:
			return true
		case rowHeld:
			c.waits = smaller(c.waits, bytes.Clone(key))
			return true
		}
		best = bytes.Clone(key)
		return false
	})
	if err != nil {
		return nil, err
	}
	return c.againstEarlier(set, best)
}

// againstEarlier returns the smallest key that the set shares with an earlier one, if that is below another key.
// This is all that a patch needs: its keys are those of distinct committed rows that the transaction deletes.
func (c *keyCheck) againstEarlier(set *keySet, below []byte) (best []byte, err error) {
	best = below
	for i := 0; err == nil && i < len(c.sets)-1; i++ {
		earlier := c.sets[i]
		if set.patched && earlier.patched {
			continue
		}
		err = set.each(earlier, func(key []byte, row, other int) bool {
			if len(best) > 0 && bytes.Compare(key, best) >= 0 {
				return false
			}
			if set.dead.Has(row) || earlier.dead.Has(other) {
				return true
			}
			best = bytes.Clone(key)
			return false
		})
	}
	return best, err
}

// lenient resolves equal keys by the mode instead of reporting them.
func (c *keyCheck) lenient(set *keySet, mode command.ConflictMode) error {
	if err := set.load(); err != nil {
		return err
	}
	replace := mode == command.OnConflictReplace
	var known manifest.Rows     // rows whose key existed, so that each counts once
	firsts := make(map[int]int) // of repeated keys: first row by last row
	if len(set.meta.Key.Duplicate) > 0 {
		set.repeated(func(first, last, row int) {
			switch {
			case replace:
				if row != last {
					set.dead.Add(row)
				}
				if row != first {
					known.Add(row)
				}
				firsts[last] = first
			case row != first:
				set.dead.Add(row)
			}
		})
	}
	exists := func(row int) {
		known.Add(row)
		if first, ok := firsts[row]; ok {
			known.Add(first)
		}
	}
	var settled manifest.Rows // rows whose key an earlier row of the transaction has
	for _, earlier := range c.sets[:len(c.sets)-1] {
		err := set.each(earlier, func(_ []byte, row, other int) bool {
			if set.dead.Has(row) || earlier.dead.Has(other) {
				return true
			}
			settled.Add(row)
			if replace {
				earlier.dead.Add(other)
				exists(row)
			} else {
				set.dead.Add(row)
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	err := c.committed(set, func(seg *manifest.Entry, key []byte, row, other int) bool {
		if set.dead.Has(row) || settled.Has(row) {
			return true
		}
		switch c.state(seg, other) {
		case rowGone:
			return true
		case rowHeld:
			c.waits = smaller(c.waits, bytes.Clone(key))
			return true
		}
		if replace {
			c.e.replaced.Add(seg.RowID(other))
			exists(row)
		} else {
			set.dead.Add(row)
		}
		return true
	})
	if err != nil {
		return err
	}
	if replace {
		n := uint64(known.Count())
		c.e.replaces += n
		c.e.inserted += uint64(set.meta.Rows) - n
		return nil
	}
	n := uint64(set.dead.Count())
	c.e.ignored += n
	c.e.inserted += uint64(set.meta.Rows) - n
	return nil
}

// rowState is what a committed row is to the checked transaction.
type rowState int

const (
	rowLives rowState = iota
	rowGone           // deleted, by the transaction itself or before
	rowHeld           // a prepared transaction deletes it
)

func (c *keyCheck) state(seg *manifest.Entry, row int) rowState {
	if _, dead := seg.Deletes.DeletedAt(row); dead {
		return rowGone
	}
	id := seg.RowID(row)
	if c.e.rows.Contains(id) {
		return rowGone
	}
	for _, rows := range c.held {
		if rows.Contains(id) {
			return rowHeld
		}
	}
	return rowLives
}

// committed calls visit for each pair of a row in the set and a committed row, deleted or not, with equal keys. It may
// omit deleted rows. If visit returns false, the rest of that segment is skipped.
func (c *keyCheck) committed(set *keySet, visit func(seg *manifest.Entry, key []byte, row, other int) bool) error {
	if c.tx.truncates() {
		return nil
	}
	if set.meta.Rows <= fewKeys {
		if err := set.load(); err != nil {
			return err
		}
		for i := range set.meta.Rows {
			key, row := set.sorted.At(i)
			found := false // Only one committed row with a key is not deleted.
			err := c.overlapping(key, key, func(old *manifest.Entry) error {
				if found || old.Meta.Key.Lacks(set.hash(i)) {
					return nil
				}
				return set.probe(&keySet{a: c.a, id: old.ID, meta: old.Meta}, i, i+1, func(key []byte, _, other int) bool {
					_, dead := old.Deletes.DeletedAt(other)
					found = found || !dead
					return visit(old, key, row, other)
				})
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
	return c.overlapping(set.meta.Key.Min, set.meta.Key.Max, func(old *manifest.Entry) error {
		return set.each(&keySet{a: c.a, id: old.ID, meta: old.Meta}, func(key []byte, row, other int) bool {
			return visit(old, key, row, other)
		})
	})
}

// fewKeys is the size up to which a segment's keys are looked up individually.
const fewKeys = 64

// overlapping calls visit for each committed segment that has live rows and whose key range intersects [lo, hi].
func (c *keyCheck) overlapping(lo, hi []byte, visit func(*manifest.Entry) error) (err error) {
	st := c.a.st
	st.keys.Overlapping(lo, hi, func(first uint64) bool {
		old := manifest.Find(st.manifest, first)
		if old.Dropped != 0 || (old.Deletes != nil && old.Deletes.Count == old.Meta.Rows) || c.emptied.Contains(first) {
			return true
		}
		err = visit(old)
		return err == nil
	})
	return err
}

// againstPrepared looks for keys that prepared transactions hold.
func (c *keyCheck) againstPrepared() error {
	for _, other := range c.a.st.txns {
		if !other.prepared || other == c.tx {
			continue
		}
		for _, s := range other.segments {
			held := &keySet{a: c.a, id: s.id, meta: s.meta, dead: other.effect.dead[s.seq]}
			for _, set := range c.sets {
				err := set.each(held, func(key []byte, row, other int) bool {
					if set.dead.Has(row) || held.dead.Has(other) {
						return true
					}
					c.waits = smaller(c.waits, bytes.Clone(key))
					return false
				})
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func heldKey(table *catalog.Table, key []byte) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure,
		"could not serialize access to %q due to a concurrent insert of the same key", table.Name).
		WithDetail("%s is being inserted by another transaction.", table.DescribeKey(table.PrimaryKey, key)).
		WithHint("Run the transaction again.")
}

func (a *applier) chunks() *chunks.Reader {
	return chunks.NewReader(chunkStore{a.t.store}, a.t.Table(), a.st.space, a.st.instance, a.read)
}
