package storage

import (
	"slices"

	"skein/catalog"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// keyCheck compares the keys of a transaction's segments with committed rows, with each other, and with prepared
// transactions. It resolves equal keys by each segment's conflict mode.
//
// The reported key is part of the command's result, so it must not depend on how a replica has compacted or indexed its
// rows. It is the smallest conflicting key of the first new segment that has a conflict. A conflict with a prepared
// transaction may yet disappear, so it is reported only if there is no other.
type keyCheck struct {
	keyMatcher
	e    *effect
	held []*rowid.Set  // rows that prepared transactions delete
	sets []*stagedKeys // of the new segments, those checked so far and the current
}

// checkKeys computes the effect of segments, or reports a key conflict. The segments in checked are known to have no
// conflict.
func (a *applier) checkKeys(tx *transaction, checked, segments []*stagedSegment) (*sqlstate.Error, error) {
	if len(checked)+len(segments) == 0 {
		return nil, nil
	}
	matcher, err := newKeyMatcher(a, tx)
	if err != nil {
		return nil, err
	}
	c := &keyCheck{keyMatcher: matcher, e: tx.effect}
	var prepared []*stagedKeys
	for _, other := range a.replicated.txns {
		if other == tx || !other.prepared {
			continue
		}
		c.held = append(c.held, &other.effect.rows, &other.effect.locked)
		for _, s := range other.segments {
			prepared = append(prepared, c.keysOf(s, other.effect.dead[s.seq]))
		}
	}
	for _, s := range checked {
		c.add(s)
	}
	for _, s := range segments {
		if duplicate, err := c.check(s); err != nil {
			return nil, err
		} else if len(duplicate) > 0 {
			refusal := rowid.DuplicateKey(s.meta.WithStoredTypes(a.t.Table()), duplicate)
			refusal.Fields = sqlstate.Fields{} // A stored result has none, and must equal this one.
			return refusal, nil
		}
	}
	if waits, err := c.againstPrepared(prepared); err != nil {
		return nil, err
	} else if len(waits) > 0 {
		return heldKey(a.t.Table(), waits), nil
	}
	for _, set := range c.sets {
		if len(set.dead) > 0 {
			c.e.dead[set.seq] = set.dead
		}
	}
	c.e.rows.Or(&c.e.replaced)
	return nil, nil
}

// add appends the keys of a segment, less the rows that the transaction has deleted again.
func (c *keyCheck) add(s *stagedSegment) *stagedKeys {
	set := c.keysOf(s, slices.Clone(c.e.dead[s.seq]))
	set.patched = s.patch != nil
	c.sets = append(c.sets, set)
	return set
}

// check returns the smallest key of the next segment that must not exist and does, or an empty key.
func (c *keyCheck) check(s *stagedSegment) (duplicate []byte, _ error) {
	earlier := c.sets
	set := c.add(s)
	defer set.unload()
	if s.mode != command.OnConflictError {
		return nil, c.resolve(set, earlier, s.mode)
	}
	c.e.inserted += uint64(s.meta.Rows - s.holes().Count())
	var taken manifest.Rows
	// The keys of a patch are those of distinct committed rows that the transaction deletes.
	if !set.patched {
		duplicate = s.meta.Key.Duplicate
		if err := c.existing(set, nil, func(row int, _ uint64) { taken.Add(row) }); err != nil {
			return nil, err
		}
	}
	if err := c.staged(set, earlier, func(row int, _ *stagedKeys, _ int) { taken.Add(row) }); err != nil {
		return nil, err
	}
	return set.smallest(taken, duplicate)
}

// resolve resolves equal keys by the mode instead of reporting them.
func (c *keyCheck) resolve(set *stagedKeys, earlier []*stagedKeys, mode command.ConflictMode) error {
	superseded, err := set.superseded(mode)
	if err != nil {
		return err
	}
	set.dead.AddAll(superseded)
	replace := mode == command.OnConflictReplace
	var exists manifest.Rows // rows whose key an earlier segment or a committed row has
	err = c.staged(set, earlier, func(row int, other *stagedKeys, otherRow int) {
		if exists.Add(row); replace {
			other.dead.Add(otherRow)
		}
	})
	if err != nil {
		return err
	}
	var replaced []uint64
	if err := c.existing(set, exists, func(row int, id uint64) { exists.Add(row); replaced = append(replaced, id) }); err != nil {
		return err
	}
	var n int
	if replace {
		slices.Sort(replaced)
		c.e.replaced.Or(new(rowid.NewSet(replaced)))
		n = superseded.Count() + exists.Count()
		c.e.replaces += uint64(n)
	} else {
		set.dead.AddAll(exists)
		n = set.dead.Count()
		c.e.ignored += uint64(n)
	}
	c.e.inserted += uint64(set.meta.Rows - n)
	return nil
}

// existing visits the rows of a set, other than the settled ones, whose key a committed row has that nobody deletes.
// If a prepared transaction deletes that row, the set's row waits instead.
func (c *keyCheck) existing(set *stagedKeys, settled manifest.Rows, visit func(row int, id uint64)) error {
	return c.committed(set, func(row int, id uint64) {
		switch {
		case set.dead.Has(row) || settled.Has(row) || c.e.rows.Contains(id):
		case slices.ContainsFunc(c.held, func(rows *rowid.Set) bool { return rows.Contains(id) }):
			set.waiting.Add(row)
		default:
			visit(row, id)
		}
	})
}

// againstPrepared returns the smallest key whose conflict depends on a prepared transaction, or an empty key.
func (c *keyCheck) againstPrepared(prepared []*stagedKeys) (waits []byte, err error) {
	for _, set := range c.sets {
		if err := c.staged(set, prepared, func(row int, _ *stagedKeys, _ int) { set.waiting.Add(row) }); err != nil {
			return nil, err
		}
		if waits, err = set.smallest(set.waiting, waits); err != nil {
			return nil, err
		}
		set.unload()
	}
	return waits, nil
}

func heldKey(table *catalog.Table, key []byte) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure,
		"could not serialize access to %q due to a concurrent insert of the same key", table.Name).
		WithDetail("%s is being inserted by another transaction.", table.DescribeKey(table.PrimaryKey, key)).
		WithHint("Run the transaction again.")
}

func (a *applier) chunks() *chunks.Reader {
	return chunks.NewReader(chunkStore{a.t.store}, a.t.Table(), a.local.space, a.local.instance, a.read)
}
