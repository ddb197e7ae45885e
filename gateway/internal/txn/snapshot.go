package txn

import (
	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/session"
	"skein/internal/metastore"
)

// Snapshot is the timestamp that a transaction reads at, with the metadata as of then.
//
// Invariants: only take advances it. Under REPEATABLE READ and SERIALIZABLE it is fixed once an earlier statement has read rows that
// other transactions can change. Until then, advancing it is invisible to the client, so a statement can retry after a
// conflict instead of failing with 40001. Under READ COMMITTED each statement takes a new snapshot.
type Snapshot struct {
	cluster *cluster.Client

	// The statement lock guards these.
	read    bool // a statement has read rows that others can change
	movable bool // no earlier statement has read such rows, so the snapshot may advance

	mu        *mutex
	at        uint64                  // 0 until a statement needs it
	meta      *metastore.MetaSnapshot // as of at
	outdated  bool                    // the statement needs a new snapshot
	fresh     bool                    // the statement has taken the snapshot
	isolation string
}

// readCommitted reports whether each statement takes a new snapshot.
func (s *Snapshot) readCommitted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !KeepsSnapshot(s.isolation)
}

// serializable reports whether the transaction records its reads.
func (s *Snapshot) serializable() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isolation == session.Serializable
}

// beginStatement notes that a statement has acquired the statement lock.
func (s *Snapshot) beginStatement() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fresh = false
	if !KeepsSnapshot(s.isolation) {
		s.read, s.outdated = false, true
	}
	s.movable = !s.read
}

// At returns the timestamp that the statement reads at. The first call takes it, and under
// READ COMMITTED the first call of each statement. The caller runs inside Write.
func (s *Snapshot) At() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at == 0 || s.outdated {
		s.take()
	}
	return s.at
}

// Kept returns the snapshot that a further statement would read at, or false if that would take a new one.
func (s *Snapshot) Kept() (_ uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at, s.at != 0 && !s.outdated && KeepsSnapshot(s.isolation)
}

// take moves the snapshot to the present. Nothing else does. The caller holds mu.
//
// The snapshot includes its whole microsecond, as AS OF SYSTEM TIME and changes() do. A materialized view that was computed
// from it can thus go on with the changes after that time.
func (s *Snapshot) take() {
	defer s.assertNotBefore(s.at)
	s.at = s.cluster.Clock.EndMicrosecond()
	s.meta = s.cluster.Current().Meta
	s.outdated, s.fresh = false, true
}

// Renew moves the snapshot to the present and keeps the locks, so that a statement can
// run again after a conflict. It reports false if an earlier statement has read from the
// snapshot. The caller runs inside Write.
func (s *Snapshot) Renew() bool {
	if s.movable {
		s.mu.do(s.take)
	}
	return s.movable
}

// isFresh reports whether the statement that holds the statement lock has taken the snapshot.
func (s *Snapshot) isFresh() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fresh
}

// afterContention lets a statement see what the former holder of its locks has committed, if the
// snapshot can still move. A statement that has read rows gets a Conflict, and so runs again.
func (s *Snapshot) afterContention(table *catalog.Table) error {
	if s.movable && s.read {
		return ConcurrentUpdate(table)
	}
	s.Renew()
	return nil
}

// Catalog takes the snapshot if there is none, and returns the metadata as of then. It does not need the statement
// lock.
func (s *Snapshot) Catalog() *metastore.MetaSnapshot {
	s.At()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.meta
}
