package definitions

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// owned lists the sequences that columns of the tables own.
func (s *sequenceSet) owned(tables ...catalog.TableID) []*metastore.SequenceState {
	var terms []tableset.Term
	for _, id := range tables {
		terms = append(terms, tableset.OwnedBy(id))
	}
	return s.byID.Find(terms...)
}

// naming returns the active tables whose defaults may name a sequence, by id.
func (s *sequenceSet) naming(q *metastore.SequenceState) []*tableset.Record {
	return slices.DeleteFunc(s.tables.Find(tableset.SequencesIn(q.Reference())...), func(r *tableset.Record) bool { return !r.IsActive() })
}

// restrictUsers refuses to drop sequences that a default uses. It ignores the
// excepted tables and their rewritten copies.
func (s *sequenceSet) restrictUsers(dropping []*metastore.SequenceState, except ...catalog.TableID) *sqlstate.Error {
	for _, id := range except {
		if t := s.tables.Relation(id); t != nil && t.Lock != nil {
			except = append(slices.Clip(except), t.Lock.Copy)
		}
	}
	for _, q := range dropping {
		for _, r := range s.naming(q) {
			t := r.Table
			if err := restrictDefaults(t, q); err != nil && !slices.Contains(except, t.ID) && slices.ContainsFunc(t.Columns, s.uses(r, q)) {
				return err
			}
		}
	}
	return nil
}

// restrictDefaults refuses to drop a sequence that a default of t uses.
func restrictDefaults(t *catalog.Table, q *metastore.SequenceState) *sqlstate.Error {
	reference := q.Reference()
	for i := range t.Columns {
		if c := &t.Columns[i]; strings.Contains(c.Default, reference) {
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop sequence %s because the default of column %q of table %s uses it", q.QualifiedName(), c.Name, t.QualifiedName()).
				WithHint("Drop that default first, or use CASCADE.")
		}
	}
	return nil
}

// uses returns whether the default of a table's column uses a sequence.
func (s *sequenceSet) uses(r *tableset.Record, q *metastore.SequenceState) func(catalog.Column) bool {
	reference := q.Reference()
	return func(c catalog.Column) bool { return strings.Contains(c.Default, reference) && !s.meansAnother(r, c, q) }
}

// updateUsers applies change to the columns whose default uses a sequence.
func (s *sequenceSet) updateUsers(q *metastore.SequenceState, change func(*catalog.Table, *catalog.Column)) {
	for _, r := range s.naming(q) {
		record, uses := *r, s.uses(r, q)
		t := *record.Table
		t.Columns, t.Version = slices.Clone(t.Columns), s.Counters.Version
		changed := false
		for i, was := range t.Columns {
			if c := &t.Columns[i]; uses(was) {
				change(&t, c)
				changed = changed || c.Default != was.Default || c.Sequence != was.Sequence
			}
		}
		if changed {
			record.Table = &t
			s.tables.Put(&record)
		}
	}
}

// store stores a definition and updates the columns that use the sequence.
func (s *sequenceSet) store(definition metastore.SequenceState) {
	old := s.byID.Get(definition.ID)
	definition.Version = s.Counters.Version
	q := s.put(definition)
	s.updateUsers(cmp.Or(old, q), func(t *catalog.Table, c *catalog.Column) {
		c.Default, c.Sequence = strings.ReplaceAll(c.Default, cmp.Or(old, q).Reference(), q.Reference()), nil
		if q.OwnerTable == t.ID && q.OwnerColumn == c.ID && c.Default == q.NextValue() {
			c.Sequence = &q.Sequence
		}
	})
}

// removeAll deletes sequences and the defaults that use them.
func (s *sequenceSet) removeAll(dropping []*metastore.SequenceState) {
	for _, q := range dropping {
		s.tables.Release(tableset.Name{Schema: q.Schema, Name: q.Name})
		s.replace(q.ID, nil)
		s.Erase(recordSequence, uint64(q.ID))
		s.updateUsers(q, func(_ *catalog.Table, c *catalog.Column) {
			c.SetDefault("")
			c.Identity, c.Sequence = "", nil
		})
	}
}

// sequenceChanges are what a new or altered table does to sequences. They are checked
// before the table is stored and applied afterwards.
type sequenceChanges struct {
	stored  []metastore.SequenceState
	dropped []*metastore.SequenceState
}

func (s *sequenceSet) apply(c sequenceChanges) {
	s.removeAll(c.dropped)
	for _, q := range c.stored {
		s.store(q)
	}
}

// newSequences names the sequences that the columns of t ask for, and sets the columns'
// defaults. The table must have its ids, and its Columns must not be shared.
func newSequences(s *Set, t *catalog.Table) (changes sequenceChanges, err *sqlstate.Error) {
	chosen := map[string]bool{t.Name: true}
	taken := func(name string) bool {
		return chosen[name] || s.tables.Named(tableset.Name{Schema: t.Schema, Name: name}) != 0
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Sequence == nil || c.Sequence.ID != 0 {
			continue
		}
		q := metastore.SequenceState{Sequence: *c.Sequence, Last: c.Sequence.Start}
		q.Schema, q.Temporary, q.OwnerTable, q.OwnerColumn = t.Schema, t.Temporary, t.ID, c.ID
		q.ACL = s.roles.policy.OrInitial().NewACL(privilege.Sequence, t.ACL.OwnerName(), t.Schema)
		q.Name = cmp.Or(q.Name, catalog.DerivedName(t.Name+"_"+c.Name, "seq", taken))
		if taken(q.Name) {
			return changes, duplicateTable(tableset.Name{Schema: q.Schema, Name: q.Name})
		}
		if err := s.sequences.check(&q); err != nil {
			return changes, err
		}
		c.SetDefault(q.NextValue())
		chosen[q.Name], changes.stored = true, append(changes.stored, q)
	}
	return changes, nil
}

// alteredSequences is newSequences for a table that replaces old. The sequences that old
// owns follow their columns.
func alteredSequences(s *Set, old, t *catalog.Table, r *metastore.AlterTable) (sequenceChanges, *sqlstate.Error) {
	changes, err := newSequences(s, t)
	if err != nil {
		return changes, err
	}
	cascade := slices.ContainsFunc(r.Actions, func(a metastore.AlterAction) bool { return a.Cascade })
	for _, owned := range s.sequences.owned(old.ID) {
		q, at := *owned, t.ColumnByID(owned.OwnerColumn)
		linked := at >= 0 && t.Columns[at].Sequence != nil && t.Columns[at].Sequence.ID == q.ID
		if at < 0 || s.sequences.isIdentity(owned) && !linked {
			if err := cmp.Or(restrictDefaults(t, owned), s.sequences.restrictUsers([]*metastore.SequenceState{owned}, old.ID)); err != nil && !cascade {
				return changes, err
			}
			changes.dropped = append(changes.dropped, owned)
			continue
		}
		q.Schema, q.OwnerTable = t.Schema, t.ID
		if linked && r.Definition != nil {
			q.SequenceOptions = t.Columns[at].Sequence.SequenceOptions
			if next, ok := r.Definition.Restarts[q.ID]; ok {
				q.Last, q.Called = next, false
			}
		}
		if err := s.sequences.check(&q); err != nil {
			return changes, err
		}
		if q != *owned || !linked {
			changes.stored = append(changes.stored, q)
		}
	}
	return changes, nil
}

// of returns the sequences that a table owns or that its defaults use.
func (s *sequenceSet) of(t *catalog.Table) []*metastore.SequenceState {
	terms := []tableset.Term{tableset.OwnedBy(t.ID)}
	for i := range t.Columns {
		terms = append(terms, tableset.SequencesIn(t.Columns[i].Default)...)
	}
	return slices.DeleteFunc(s.byID.Find(terms...), func(q *metastore.SequenceState) bool { return q.OwnerTable != t.ID && restrictDefaults(t, q) == nil })
}
