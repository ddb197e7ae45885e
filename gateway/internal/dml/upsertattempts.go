package dml

import (
	"errors"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/sql"
)

// awaitedKeyBytes bounds the awaited values that a statement remembers of one unique key. It waits for the others again.
const awaitedKeyBytes = 1 << 20

// maxStagedReleases bounds how often a statement gives up its locks because it has lost those of its staged keys. It then
// keeps its place in the queue, so that a row that is constantly updated cannot starve it.
const maxStagedReleases = 3

// upsertAttempts keeps the attempts of an upsert in a transaction out of deadlocks. Its methods do nothing on nil.
//
// A statement keeps its locks between attempts, and with them its place in the queue. But writers lock rows before keys.
// An attempt that starts with keys must therefore not wait for a further row, whose holder may be waiting for those keys.
// So an upsert gives its locks up when another transaction has inserted one of its keys.
//
// The new keys of a large write are locked by its staged rows, which a failed attempt drops. Another upsert can then take
// those keys, and wait for a row or a unique value that the first has kept. So such an attempt gives up all its locks too.
type upsertAttempts struct {
	release func() // frees the locks of all attempts
	// keptLocks is set if the running attempt has the locks of the one before.
	keptLocks bool
	// found and foundBefore count the stored rows that these two attempts have conflicted with.
	found, foundBefore int
	// hasNewKeys is set if the running attempt has a key that no stored row has, and isStaged if it has staged its rows.
	hasNewKeys, isStaged bool
	stagedReleases       int
	// awaited has the key values that DO NOTHING has found still taken after it has waited for the writers of their rows.
	awaited map[catalog.TableID]writtenKeys
}

// newUpsertAttempts returns nil unless a statement has an upsert and runs in a transaction.
func newUpsertAttempts(tx *txn.Transaction, st *compiler.Statement) *upsertAttempts {
	isUpsert := func(step sql.Bound) bool {
		b, ok := step.(*sql.Insert)
		return ok && canConflict(b)
	}
	if tx == nil || !anyStep(st.Bound.Statement, isUpsert) {
		return nil
	}
	return &upsertAttempts{release: tx.Locks.Mark(), awaited: map[catalog.TableID]writtenKeys{}}
}

// beginAfter starts an attempt. failure is the error of the one before, or nil.
func (a *upsertAttempts) beginAfter(failure error) {
	if a == nil {
		return
	}
	releases := errors.Is(failure, txn.ErrKeyTaken)
	hasLostKeys := txn.IsConflict(failure) && a.isStaged && a.hasNewKeys
	if !releases && hasLostKeys && a.stagedReleases < maxStagedReleases {
		releases = true
		a.stagedReleases++
	}
	if releases {
		a.release()
	}
	a.keptLocks = txn.IsConflict(failure) && !releases
	a.found, a.foundBefore = 0, a.found
	a.hasNewKeys, a.isStaged = false, false
}

// markStaged notes that the running attempt has staged rows.
func (a *upsertAttempts) markStaged() {
	if a != nil {
		a.isStaged = true
	}
}

// findsNewRows counts the stored rows of some matchings, and notes their new keys. It reports whether the attempt has kept
// locks that were meant for fewer rows.
func (a *upsertAttempts) findsNewRows(matchings []*matching) bool {
	if a == nil {
		return false
	}
	for _, m := range matchings {
		for _, at := range m.storedAt {
			if at == none {
				a.hasNewKeys = true
			} else {
				a.found++
			}
		}
	}
	return a.keptLocks && a.found > a.foundBefore
}

// awaitedValues returns the values of a matching's key whose rows the running attempt need not wait for. An earlier attempt
// may have failed before it reached some rows, or may have had other rows, so kept locks alone do not tell.
func (a *upsertAttempts) awaitedValues(table catalog.TableID, m *matching) *keySet {
	if a == nil || !a.keptLocks || a.awaited[table] == nil {
		return &keySet{}
	}
	return a.awaited[table].of(m.key)
}

// markAwaited notes that the statement has waited for the stored rows of some matchings, and that their keys remain taken.
func (a *upsertAttempts) markAwaited(table catalog.TableID, matchings []*matching) {
	if a == nil {
		return
	}
	if a.awaited[table] == nil {
		a.awaited[table] = writtenKeys{}
	}
	for _, m := range matchings {
		awaited := a.awaited[table].of(m.key)
		for value, at := range m.storedAt {
			if at != none && len(awaited.data) < awaitedKeyBytes {
				awaited.add(m.values.key(value))
			}
		}
	}
}
