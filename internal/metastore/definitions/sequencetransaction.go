package definitions

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
	"skein/internal/metastore/tableset"
)

// A sequence that a transaction creates has no record until the commit. The transaction's hidden tables
// name it in their defaults, while a stored sequence may still have that name.

// redefineSequence is defineSequence in a transaction, which has seen the definition former.
func redefineSequence(s *Set, r metastore.DefineSequence, former *catalog.Sequence) metastore.Answer {
	if old := s.sequences.byID.Get(r.Sequence.ID); old != nil && former != nil {
		seen := *former
		seen.Version, seen.Temporary = old.Version, old.Temporary
		r.Sequence.Version = 0
		if seen == old.Sequence {
			r.Sequence.Version = old.Version
		}
	}
	return defineSequence(s, &r)
}

func moveSequence(s *Set, m *sequences.Move) metastore.Answer {
	if s.sequences.byID.Get(m.ID) == nil {
		return metastore.Reject(droppedSequence())
	}
	q := *s.sequences.byID.Get(m.ID)
	if err := m.Apply(&q); err != nil {
		return metastore.Reject(err)
	}
	s.sequences.put(q)
	return s.Accepted(nil)
}

// adoptSequences gives a table that has become visible the sequences that its transaction has created
// for its columns.
func adoptSequences(s *Set, id catalog.TableID, own *footprint) {
	t := s.tables.Relation(id)
	if t == nil {
		return
	}
	for _, column := range t.Columns {
		if column.Sequence == nil {
			continue
		}
		q := s.sequences.byID.Get(column.Sequence.ID)
		if q != nil && q.OwnerTable == 0 && own.has(catalog.TableID(q.ID), createsSequence) {
			owned := *q
			owned.OwnerTable, owned.OwnerColumn = t.ID, column.ID
			s.sequences.store(owned)
			s.passOwner(relationRef(t.ID), t.ACL.OwnerName())
		}
	}
}

// meansAnother reports whether a default that names q refers to a sequence of that name in an open transaction.
func (s *sequenceSet) meansAnother(r *tableset.Record, c catalog.Column, q *metastore.SequenceState) bool {
	if !r.Hidden {
		return false
	}
	return s.transaction.shields(r.Table.ID) ||
		c.Sequence != nil && c.Sequence.ID != 0 && c.Sequence.ID != q.ID && s.host.Compatibility().Open(compat.TransactionalDefinitions)
}
