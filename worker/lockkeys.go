package worker

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"time"

	"skein/flightproto/pb"
	"skein/internal/proto/lockmode"
	"skein/internal/types/rowid"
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
// If such a row exists and another transaction is changing it, lockListed releases the keys before it waits, because
// that transaction may need them. It waits only once, so constant updates cannot starve it. A key that still exists
// afterwards was committed while the statement ran.
func (k *keyLocker) lockListed(ctx context.Context) error {
	var found [][]byte
	added := &locktable.Request{Owner: k.wanted.Owner, Tablet: k.wanted.Tablet, Keys: k.locks.MissingKeys(k.wanted)}
	for waited := false; len(k.wanted.Keys) > 0; waited = true {
		if granted, err := k.acquireKeys(ctx, added); !granted {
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
		k.locks.ReleaseKeys(k.wanted.Tablet, k.wanted.Owner, slices.Concat(committed, added.Keys))
		if waited {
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

// acquireKeys locks the request's keys, once no other transaction has staged one of them. It then waits for the writes that
// are committing one. It returns false on a timeout.
//
// Another transaction may stage a key between the search and the grant, and miss the lock. So the search follows the grant
// too. It covers only the added keys, because the owner of the staged rows waits for those that were locked earlier.
func (k *keyLocker) acquireKeys(ctx context.Context, added *locktable.Request) (granted bool, _ error) {
	if k.request.GetMode() == pb.LockRequest_CHECK {
		return true, nil
	}
	staged := func() (*locktable.Request, error) { return k.stagedConflict(k.tablet, added) }
	for {
		if free, err := k.awaitConflicts(ctx, staged); !free || !k.acquire(ctx, k.request.GetMode(), k.wanted, k.response) {
			return false, err
		}
		late, err := staged()
		if err != nil {
			return false, err
		}
		if late == nil {
			break
		}
		k.locks.ReleaseKeys(added.Tablet, added.Owner, added.Keys)
	}
	return k.awaitCommittingWrites(ctx, k.tablet, k.wanted, func(write locktable.WrittenKeys) (bool, error) { return write.HasAny(k.wanted.Keys) })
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

// awaitHolders waits for a Transient request, or until its conflict must be checked again.
func (s *writeService) awaitHolders(ctx context.Context, wait *locktable.Request) {
	if wait.StagedBy != "" {
		s.awaitBriefly(ctx, wait)
	} else {
		s.locks.Acquire(ctx, wait)
	}
}

// stagedConflict finds another owner that has staged a key of wanted, and returns a request that waits for that owner, or
// nil.
func (s *writeService) stagedConflict(tablet transactionalTablet, wanted *locktable.Request) (*locktable.Request, error) {
	return s.findStager(tablet, wanted, s.locks.HeldByOthers(wanted.Tablet, wanted.Owner).Staged, func(txn string) (bool, error) {
		found, err := tablet.FindStagedKeys(txn, wanted.Keys)
		return len(found) > 0, err
	})
}

// findStager returns a request with which the owner of waiter waits for the first of some owners that has staged conflicting
// rows, or nil. It tests each subtransaction alone, because any of them may be dropped meanwhile.
func (s *writeService) findStager(tablet transactionalTablet, waiter *locktable.Request, owners []string, conflicts func(txn string) (bool, error)) (*locktable.Request, error) {
	for _, owner := range owners {
		for txn := range s.stagingIDs(tablet, waiter, owner) {
			conflict, err := conflicts(txn)
			if err != nil {
				return nil, err
			}
			if conflict {
				return &locktable.Request{Owner: waiter.Owner, Tablet: waiter.Tablet, Transient: true, StagedBy: owner}, nil
			}
		}
	}
	return nil, nil
}

// stagingIDs yields the ids under which an owner has staged rows in the tablet of a request. The id of its commit is looked
// up last, because the commit may absorb the subtransactions while the caller searches them.
func (s *writeService) stagingIDs(tablet transactionalTablet, waiter *locktable.Request, owner string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, sub := range stagedBy(tablet, owner) {
			if !yield(sub.Txn) {
				return
			}
		}
		for _, commit := range s.locks.IntentsOfOthers(waiter.Tablet, waiter.Owner, locktable.Committing) {
			if commit.Owner == owner && !yield(commit.Txn) {
				return
			}
		}
	}
}

// shareStagedKey reports whether two transactions have staged one key.
func shareStagedKey(tablet transactionalTablet, a, b string) (shared bool, _ error) {
	err := tablet.StagedKeys(a, func(keys [][]byte) (more bool, _ error) {
		found, err := tablet.FindStagedKeys(b, keys)
		shared = len(found) > 0
		return !shared, err
	})
	return shared, err
}

// lockStaged makes the keys of the transaction's staged rows count as locked, and checks the keys of its last
// subtransaction. The upload has already waited for the locks that were held before it.
func (k *keyLocker) lockStaged(ctx context.Context) error {
	var others locktable.Others
	if k.request.GetMode() != pb.LockRequest_CHECK {
		others = k.locks.LockStaged(k.wanted.Tablet, k.wanted.Owner, k.wanted.Savepoint)
	}
	if len(k.own.Subtransactions) == 0 {
		return nil
	}
	last := k.own.Subtransactions[len(k.own.Subtransactions)-1].Txn
	free, err := k.awaitConflicts(ctx, func() (*locktable.Request, error) { return k.conflictOfStaged(others, last) })
	if free && k.request.GetMode() != pb.LockRequest_CHECK {
		free, err = k.awaitCommittingWrites(ctx, k.tablet, k.wanted, func(write locktable.WrittenKeys) (bool, error) { return write.SharesKeyWith(last) })
	}
	if !free {
		k.response.Outcome = pb.LockResponse_BUSY
		return err
	}
	why, err := k.tablet.CheckKeys(k.own)
	if why == nil {
		return err
	}
	taken, err := k.takenSinceSnapshot(last)
	if taken == nil {
		return cmp.Or(err, error(why))
	}
	k.response.Outcome, k.response.Key = pb.LockResponse_KEY_TAKEN, taken
	return nil
}

// takenSinceSnapshot returns a key of a subtransaction that another transaction has committed after the request's snapshot.
// It returns nil if there is none, or if it first meets a key that was taken at the snapshot already.
func (k *keyLocker) takenSinceSnapshot(subtransaction string) (taken []byte, _ error) {
	if k.request.GetSnapshot() == math.MaxUint64 {
		return nil, nil
	}
	committed := &storage.Uncommitted{Deleted: k.own.Deleted}
	err := k.tablet.StagedKeys(subtransaction, func(keys [][]byte) (more bool, _ error) {
		var now [][]byte
		err := k.tablet.FindKeys(0, committed, keys, func(key []byte, _ uint64) bool { now = append(now, key); return true })
		if len(now) == 0 || err != nil {
			return true, err
		}
		taken = bytes.Clone(now[0])
		return false, k.tablet.FindKeys(k.request.GetSnapshot(), committed, now, func([]byte, uint64) bool { taken = nil; return false })
	})
	if err != nil {
		return nil, err
	}
	return taken, nil
}

// conflictOfStaged finds an owner in others that holds a key of the transaction's last subtransaction, and returns a
// request that waits for that owner, or nil.
func (k *keyLocker) conflictOfStaged(others locktable.Others, last string) (*locktable.Request, error) {
	id, owner := k.wanted.Tablet, k.wanted.Owner
	if others.Keys {
		keys, err := k.tablet.FindStagedKeys(last, k.locks.KeysOfOthers(id, owner))
		if err != nil {
			return nil, err
		}
		if len(keys) > 0 {
			return &locktable.Request{Owner: owner, Tablet: id, Transient: true, Keys: keys}, nil
		}
	}
	still := k.locks.HeldByOthers(id, owner).Staged
	owners := slices.DeleteFunc(slices.Clone(others.Staged), func(owner string) bool { return !slices.Contains(still, owner) })
	wait, err := k.findStager(k.tablet, k.wanted, owners, func(txn string) (bool, error) { return shareStagedKey(k.tablet, txn, last) })
	if wait == nil {
		return nil, err
	}
	why, err := k.tablet.CheckKeys(k.own)
	if err != nil || why != nil && why.Code == sqlstate.UniqueViolation { // The statement fails whatever the owner does.
		return nil, err
	}
	return wait, nil
}
