package definitions

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(lockTable)
	register(unlockTable)
}

func lockTable(s *Set, r *metastore.LockTable) metastore.Answer {
	record := s.tables.Stored(r.ID)
	if record == nil || record.Hidden {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced the table"))
	}
	t := *record.Table
	if t.Version != r.Version || r.Renew != (t.Lock != nil) {
		return metastore.Reject(concurrentChange(&t))
	}
	s.Counters.Version++
	if !r.Renew {
		t.Version, t.Lock = s.Counters.Version, &catalog.WriteLock{Epoch: s.Counters.Version}
	}
	t.Lock = &catalog.WriteLock{Epoch: t.Lock.Epoch, UntilUnixMS: max(r.UntilUnixMS, t.Lock.UntilUnixMS), Copy: t.Lock.Copy, Holder: r.Holder}
	s.tables.Update(&t)
	return s.Accepted(&t)
}

func unlockTable(s *Set, r *metastore.UnlockTable) metastore.Answer {
	old := s.tables.Relation(r.ID)
	if old == nil || old.Lock == nil || old.Lock.Epoch != r.Epoch || r.ExpiredUnixMS != 0 && old.Lock.UntilUnixMS > r.ExpiredUnixMS {
		return s.Accepted(nil)
	}
	s.Counters.Version++
	t := *old
	t.Version, t.WriteEpoch, t.Lock = s.Counters.Version, r.Epoch, nil
	s.tables.Update(&t)
	s.RemoveCopy(old)
	return s.Accepted(nil)
}

// attachCopy records a new table in the lock that its request names, if it names one.
func attachCopy(tables *tableset.Set, r *metastore.CreateTable, created *catalog.Table) *sqlstate.Error {
	if r.Table.Lock == nil {
		return nil
	}
	old := tables.Relation(r.Table.ID)
	if !r.Hidden || old == nil || old.Lock == nil || old.Lock.Epoch != r.Table.Lock.Epoch || old.Lock.Copy != 0 {
		return concurrentChange(r.Table)
	}
	t, lock := *old, *old.Lock
	t.Lock, lock.Copy, created.Lock = &lock, created.ID, nil
	tables.Update(&t)
	return nil
}

// checkNoCopy refuses to replace a table by the copy of its own write lock. The copy is dropped with the table, so it
// cannot inherit the history. Earlier releases accept this if there is no history: for a temporary table, and without a
// clock.
func checkNoCopy(s *Set, old *catalog.Table, heir catalog.TableID) *sqlstate.Error {
	if old.Lock == nil || old.Lock.Copy != heir || old.Temporary != nil {
		return nil
	}
	err := sqlstate.New(sqlstate.ObjectInUse, "table %s cannot be replaced by the copy into which it is being rewritten", old.QualifiedName())
	if s.Now == 0 {
		s.refusedWithClock = err
		return nil
	}
	return err
}

// RemoveCopy drops the hidden table into which t was being rewritten, if there is one.
func (s *Set) RemoveCopy(t *catalog.Table) {
	if t.Lock != nil {
		if filled := s.tables.Active(t.Lock.Copy); filled != nil && filled.Hidden {
			s.cascade(relationRef(t.Lock.Copy))
		}
	}
}
