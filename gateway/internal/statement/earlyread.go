package statement

import (
	"math"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/hlc"
)

// While the workers' time is disputed, a snapshot may lack acknowledged commits. A statement can still depend on such a
// snapshot when the dispute has ended. A query then gets a notice, and a write or an export fails.

// oldestTimestamp returns the oldest reading of the clock that a statement depends on before it runs: its transaction's
// snapshot, the origin of its relative times, or the start of its routine. Without any, it is the highest timestamp.
func (e *Executor) oldestTimestamp(tx *txn.Transaction, st *compiler.Statement) uint64 {
	oldest := uint64(math.MaxUint64)
	if tx != nil {
		if at, ok := tx.Snapshot.Kept(); ok {
			oldest = at
		}
	}
	if st.ReadsPast() {
		oldest = min(oldest, hlc.TimestampOf(st.PastOrigin()))
	}
	if e.enclosing != nil {
		oldest = min(oldest, e.enclosing.began)
	}
	return oldest
}

// mayReadEarly reports whether a statement's result needs cluster.EarlyReadNotice.
func (e *Executor) mayReadEarly(tx *txn.Transaction, st *compiler.Statement) bool {
	return e.cluster.Clock.MayBeEarly(e.oldestTimestamp(tx, st))
}

// checkNotEarly fails a statement that would store what it may have read too early.
func (e *Executor) checkNotEarly(tx *txn.Transaction, st *compiler.Statement) error {
	return e.cluster.Clock.CheckSnapshot(e.oldestTimestamp(tx, st))
}

// exportVerifier is the compiler's Verifier that also checks the snapshot which an export takes as it runs.
func (e *Executor) exportVerifier(st *compiler.Statement) func(at uint64) error {
	verify := e.compiler.Verifier(st)
	if verify == nil {
		return nil
	}
	return func(at uint64) error {
		if err := e.cluster.Clock.CheckSnapshot(at); err != nil {
			return err
		}
		return verify(at)
	}
}
