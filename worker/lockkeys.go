package worker

import (
	"bytes"
	"context"
	"slices"
	"time"

	"skein/flightproto/pb"
	"skein/internal/lockmode"
	"skein/internal/rowid"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/locktable"
)

// stagedPoll is how often a request that waits for another transaction's staged keys checks them again. Polling is
// needed because a statement that is rolled back drops its rows without notifying the lock table.
const stagedPoll = 100 * time.Millisecond

// keyLocker locks and checks the new keys of one request. Its methods leave the outcome BUSY if
// the request's time has run out.
type keyLocker struct {
	*writeService
	tablet   transactionalTablet
	request  *pb.LockRequest
	response *pb.LockResponse
	wanted   *locktable.Request // has only the keys
	own      *storage.Uncommitted
}

// lockListed locks the request's keys, and checks that no existing row has one of them.
//
// If such a row exists and another transaction is changing it, lockListed releases the key before it waits, because
// that transaction may need the key. It waits only once, so constant updates cannot starve it. A key that still exists
// afterwards was committed while the statement ran.
func (k *keyLocker) lockListed(ctx context.Context) error {
	var found [][]byte
	for waited := false; len(k.wanted.Keys) > 0; waited = true {
		if free, err := k.awaitStagedKeys(ctx); !free || !k.acquire(ctx, k.request.GetMode(), k.wanted, k.response) {
			return err
		}
		var committed [][]byte
		check := &locktable.Request{Owner: k.wanted.Owner, Tablet: k.wanted.Tablet, Mode: lockmode.Check, Transient: true}
		found = found[:0]
		err := k.tablet.FindKeys(0, k.own, k.wanted.Keys, func(key []byte, row uint64) bool {
			if found = append(found, key); row < rowid.Uncommitted {
				committed = append(committed, key)
				check.Rows.Add(row)
			}
			return true
		})
		if err != nil {
			return err
		}
		if len(committed) == 0 {
			break
		}
		if k.locks.ReleaseKeys(k.wanted.Tablet, k.wanted.Owner, committed); waited {
			break
		}
		if !k.acquire(ctx, k.request.GetMode(), check, k.response) {
			return nil
		}
	}
	return k.compareWithSnapshot(found)
}

// compareWithSnapshot sets the outcome by comparing the requested keys that exist now with those that existed at the
// request's snapshot.
func (k *keyLocker) compareWithSnapshot(now [][]byte) (err error) {
	var then []byte
	if len(k.wanted.Keys) > 0 {
		err = k.tablet.FindKeys(k.request.GetSnapshot(), k.own, k.wanted.Keys, func(key []byte, _ uint64) bool { then = key; return false })
	}
	switch {
	case err != nil:
	case len(now) > 0 && bytes.Equal(now[0], then):
		k.response.Outcome, k.response.Key = pb.LockResponse_KEY_EXISTS, then
	case len(now) > 0:
		k.response.Outcome, k.response.Key = pb.LockResponse_KEY_TAKEN, now[0]
	case then != nil:
		k.response.Outcome = pb.LockResponse_ROW_CHANGED
	default:
		k.response.Outcome = pb.LockResponse_GRANTED
	}
	return err
}

// awaitStagedKeys waits until no other transaction has staged one of the request's keys. It returns false on a timeout.
func (k *keyLocker) awaitStagedKeys(ctx context.Context) (free bool, err error) {
	return k.awaitConflicts(ctx, func() (*locktable.Request, error) {
		return k.stagedConflict(k.tablet, k.wanted, k.locks.HeldByOthers(k.wanted.Tablet, k.wanted.Owner).Staged), nil
	})
}

// awaitConflicts calls conflict, and waits for the request that it returns, until it returns nil. It returns false on a
// timeout, or if the request may not wait.
func (k *keyLocker) awaitConflicts(ctx context.Context, conflict func() (*locktable.Request, error)) (free bool, _ error) {
	if k.request.GetMode() == pb.LockRequest_CHECK {
		return true, nil
	}
	for began := time.Now(); ; {
		wait, err := conflict()
		if wait == nil || err != nil {
			return err == nil, err
		}
		if k.request.GetMode() == pb.LockRequest_NO_WAIT || time.Since(began) > lockWait || ctx.Err() != nil {
			return false, nil
		}
		k.response.Contended = true
		k.awaitBriefly(ctx, wait)
	}
}

// awaitBriefly waits for a Transient request, for at most stagedPoll.
func (s *writeService) awaitBriefly(ctx context.Context, wait *locktable.Request) {
	ctx, cancel := context.WithTimeout(ctx, stagedPoll)
	defer cancel()
	s.locks.Acquire(ctx, wait)
}

// stagedConflict finds an owner that has staged a key of wanted, and returns a request that waits for that owner, or
// nil. A key that wanted's owner has already locked is no conflict, because the other owner waits for that lock.
func (s *writeService) stagedConflict(tablet transactionalTablet, wanted *locktable.Request, owners []string) *locktable.Request {
	for _, owner := range owners {
		conflict := false
		// The search fails if the owner has just committed or dropped the rows. It then holds no keys.
		_ = tablet.FindKeys(0, &storage.Uncommitted{Subtransactions: stagedBy(tablet, owner)}, wanted.Keys, func(key []byte, row uint64) bool {
			conflict = row >= rowid.Uncommitted && !s.locks.HoldsKey(wanted.Tablet, wanted.Owner, key)
			return !conflict
		})
		if conflict {
			return &locktable.Request{Owner: wanted.Owner, Tablet: wanted.Tablet, Transient: true, StagedBy: owner}
		}
	}
	return nil
}

// lockStaged makes the keys of the transaction's staged rows count as locked, and checks the keys of its last
// subtransaction. The upload has already waited for the locks that were held before it.
func (k *keyLocker) lockStaged(ctx context.Context) error {
	var others locktable.Others
	if k.request.GetMode() != pb.LockRequest_CHECK {
		others = k.locks.LockStaged(k.wanted.Tablet, k.wanted.Owner, k.wanted.Savepoint)
	}
	free, err := k.awaitConflicts(ctx, func() (*locktable.Request, error) { return k.conflictOfStaged(others) })
	if !free {
		k.response.Outcome = pb.LockResponse_BUSY
		return err
	}
	why, err := k.tablet.CheckKeys(k.own)
	if why != nil {
		return why
	}
	return err
}

// conflictOfStaged finds an owner in others that holds a key of the transaction's staged rows, and returns a request
// that waits for that owner, or nil.
func (k *keyLocker) conflictOfStaged(others locktable.Others) (*locktable.Request, error) {
	wait := &locktable.Request{Owner: k.wanted.Owner, Tablet: k.wanted.Tablet, Transient: true}
	if len(k.own.Subtransactions) == 0 {
		return nil, nil
	}
	last := k.own.Subtransactions[len(k.own.Subtransactions)-1:]
	if others.Keys {
		err := k.tablet.FindKeys(0, &storage.Uncommitted{Subtransactions: last}, k.locks.KeysOfOthers(wait.Tablet, wait.Owner), func(key []byte, row uint64) bool {
			if row >= rowid.Uncommitted {
				wait.Keys = append(wait.Keys, key)
			}
			return true
		})
		if err != nil || len(wait.Keys) > 0 {
			return wait, err
		}
	}
	// collides is also true for a key that a committed row has. CheckKeys fails if the owners' staged rows have just
	// been committed or dropped.
	collides := func(owners ...string) bool {
		both := &storage.Uncommitted{Deleted: k.own.Deleted}
		for _, owner := range owners {
			both.Subtransactions = append(both.Subtransactions, stagedBy(k.tablet, owner)...)
		}
		both.Subtransactions = append(both.Subtransactions, last...)
		why, err := k.tablet.CheckKeys(both)
		return err == nil && why != nil && why.Code == sqlstate.UniqueViolation
	}
	still := k.locks.HeldByOthers(wait.Tablet, wait.Owner).Staged
	owners := slices.DeleteFunc(slices.Clone(others.Staged), func(owner string) bool { return !slices.Contains(still, owner) })
	if len(owners) == 0 || !collides(owners...) || collides() {
		return nil, nil
	}
	for _, wait.StagedBy = range owners {
		if collides(wait.StagedBy) {
			return wait, nil
		}
	}
	return nil, nil
}
