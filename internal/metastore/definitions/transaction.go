package definitions

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// TryChanges applies changes to a fork, and returns the rejection that ApplyChanges would return, if any.
func (s *Set) TryChanges(changes []metastore.CatalogChange) metastore.Answer {
	trial := s.host.Fork()
	answer := trial.ApplyChanges(changes)
	if answer.Rejected == nil && s.Now != 0 && trial.refusedWithClock != nil {
		return metastore.Reject(trial.refusedWithClock)
	}
	return answer
}

// ApplyChanges applies changes in order, and stops at the first rejection. It cannot undo the earlier changes, so call
// TryChanges first.
func (s *Set) ApplyChanges(changes []metastore.CatalogChange) metastore.Answer {
	return applyChanges(s, s, newFootprint(), changes)
}

// applyChanges continues the transaction that has made s of the committed catalog, and extends its footprint.
func applyChanges(s, committed *Set, own *footprint, changes []metastore.CatalogChange) metastore.Answer {
	for _, c := range changes {
		if err := checkHeld(committed.tables, c.Unlock); err != nil {
			return metastore.Reject(err)
		}
		own.add(c)
	}
	s.sequences.transaction = own
	defer func() { s.sequences.transaction = nil }()
	relabeled := committed.objects.relabeled() // without the renames among the changes
	for _, c := range changes {
		if err := checkRelabeled(s, c, relabeled); err != nil {
			return metastore.Reject(err)
		}
		if answer := applyChange(s, c, own); answer.Rejected != nil {
			return answer
		}
		adoptSequences(s, c.Creates(), own)
	}
	return s.Accepted(nil)
}

// applyChange applies one change of a transaction.
func applyChange(s *Set, c metastore.CatalogChange, own *footprint) metastore.Answer {
	impossible := metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "a transaction cannot make this change"))
	if c.NeedsID() {
		if !isReserved(s, c.ViewID) {
			return impossible
		}
		defer func(next catalog.TableID) { s.Counters.NextTable = next }(s.Counters.NextTable)
		s.Counters.NextTable = c.ViewID
	}
	switch {
	case c.Unlock != nil:
		if t := s.tables.Relation(c.Unlock.ID); t != nil && t.Lock != nil {
			return unlockTable(s, &metastore.UnlockTable{ID: t.ID, Epoch: t.Lock.Epoch})
		}
		return s.Accepted(nil)
	case c.Alter != nil:
		return alterLocked(s, *c.Alter, c.Copy, own)
	case c.Comment != nil && (c.Comment.Relation != 0 || s.host.Compatibility().Open(compat.TransactionalDefinitions)):
		return comment(s, c.Comment)
	case c.Publish != nil:
		return publishTable(s, c.Publish)
	case c.Access != nil:
		return changeAccess(s, c.Access)
	case c.Drop != nil:
		return dropRelations(s, c.Drop)
	case c.Rename != nil && c.Rename.OnlyRenames():
		return alterAlone(s, c.Rename)
	case c.View != nil:
		return createView(s, c.View)
	case c.Object != nil:
		return defineObject(s, c.Object)
	case c.Schema != nil:
		return createSchema(s, c.Schema)
	case c.DropSchema != nil:
		return dropSchema(s, c.DropSchema)
	case c.RenameSchema != nil:
		return renameSchema(s, c.RenameSchema)
	case c.Sequence != nil:
		return redefineSequence(s, *c.Sequence, c.FormerSequence)
	case c.DropSequences != nil:
		return dropSequences(s, c.DropSequences)
	case c.Move != nil:
		return moveSequence(s, c.Move)
	case c.User != nil:
		return putUser(s, c.User)
	case c.DropUser != nil:
		return dropUser(s, c.DropUser)
	case c.Link != nil:
		return linkUser(s, c.Link)
	case c.Setting != nil:
		return s.host.SetSetting(c.Setting)
	}
	return impossible
}

// isReserved reports whether an id has been allocated and is not in use.
func isReserved(s *Set, id catalog.TableID) bool {
	return id != 0 && id < s.Counters.NextTable && s.tables.Stored(id) == nil && s.tables.View(id) == nil &&
		s.objects.get(catalog.ObjectID(id)) == nil && s.sequences.byID.Get(catalog.SequenceID(id)) == nil
}

// checkHeld refuses a write lock that the transaction has lost. lock may be nil.
func checkHeld(tables *tableset.Set, lock *metastore.HeldLock) *sqlstate.Error {
	if lock == nil {
		return nil
	}
	if t := tables.Relation(lock.ID); t != nil && t.Version == lock.Version && t.Lock != nil {
		return nil
	}
	return sqlstate.New(sqlstate.SerializationFailure, "the transaction has lost its lock on table %s", lock.Name).
		WithDetail("Another statement has dropped or changed the table, or the gateway could not renew the lock.").WithHint("Run the transaction again.")
}

// alterLocked alters a table that no other transaction can have changed.
func alterLocked(s *Set, r metastore.AlterTable, rewritten catalog.TableID, own *footprint) metastore.Answer {
	for _, child := range children(s.tables, r.ID) {
		if rewritten != 0 && !child.Hidden && !own.has(child.Table.ID, createsTable|locksTable) {
			return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "table %s has come to reference a table that the transaction has rewritten", child.Table.QualifiedName()).
				WithHint("Run the transaction again."))
		}
	}
	t := s.tables.Relation(r.ID)
	if t == nil || r.Definition == nil {
		return alterAlone(s, &r)
	}
	d := *r.Definition
	if err := storeRebound(s, t, &d); err != nil {
		return metastore.Reject(err)
	}
	d.Version, r.Definition = t.Version, &d
	return alterTable(s, &r, prepared{locks: true, copy: rewritten})
}
