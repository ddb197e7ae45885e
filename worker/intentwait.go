package worker

import (
	"context"
	"time"

	"skein/flightproto/pb"
	"skein/worker/internal/locktable"
)

// This file has the waits of a request for locks for the writes that have an intent (see package locktable).

const (
	// commitWait is how long one request waits for committing writes. The gateway then asks again.
	commitWait = time.Second
	// A transaction yields to a waiting write for firstYield before its first lock in a table, and for laterYield
	// afterwards, when the write may be waiting for it on another tablet.
	firstYield, laterYield = time.Second, 100 * time.Millisecond
)

// yieldToWaitingWrites delays a request that would lock what a waiting write needs. That write holds no locks, so new
// transactions could otherwise starve it. The delay is bounded, because the deadlock detector does not see it.
func (s *writeService) yieldToWaitingWrites(ctx context.Context, request *pb.LockRequest, wanted *locktable.Request) {
	waiting := s.locks.IntentsOfOthers(wanted.Tablet, wanted.Owner, locktable.Waiting)
	if len(waiting) == 0 {
		return
	}
	limit := laterYield
	if request.GetJoin() != pb.LockRequest_NONE {
		limit = firstYield
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, write := range waiting {
		if needs(write.Keys, request, wanted) && !s.awaitIntentEnd(ctx, write) {
			s.locks.Pass(write, wanted.Owner)
		}
	}
}

// needs reports whether a write has a key of a request, or replaces one of its rows. A failed search counts as no: the
// request repeats it once the write commits.
func needs(write locktable.WrittenKeys, request *pb.LockRequest, wanted *locktable.Request) (conflict bool) {
	if len(wanted.Keys) > 0 {
		conflict, _ = write.HasAny(wanted.Keys)
	}
	if !conflict && !wanted.Rows.IsEmpty() {
		replaced, _, err := write.ReplacedAmong(&wanted.Rows)
		conflict = err == nil && !replaced.IsEmpty()
	}
	if staged := request.GetUncommitted().GetSubtransactions(); !conflict && request.GetCheckStaged() && len(staged) > 0 {
		conflict, _ = write.SharesKeyWith(staged[len(staged)-1].GetId())
	}
	return conflict
}

// awaitIntentEnd waits until an intent has ended, whatever phases it goes through. It returns false if ctx ends first.
func (s *writeService) awaitIntentEnd(ctx context.Context, write locktable.Intent) bool {
	for exists := true; exists; write, exists = s.locks.Intent(write.Tablet, write.Txn) {
		select {
		case <-write.Over:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// awaitCommittingWrites waits for the committing writes that conflict with the locks of a granted request. Later writes
// find those locks. It returns false on a timeout.
func (s *writeService) awaitCommittingWrites(ctx context.Context, tablet transactionalTablet, granted *locktable.Request,
	conflicts func(locktable.WrittenKeys) (bool, error)) (free bool, _ error) {
	committing := s.locks.IntentsOfOthers(granted.Tablet, granted.Owner, locktable.Committing)
	if len(committing) == 0 {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	for _, write := range committing {
		conflict, err := conflicts(write.Keys)
		if err != nil || conflict && !s.awaitOutcome(ctx, tablet, write) {
			return false, err
		}
	}
	return true, nil
}

// awaitOutcome waits until a write is no longer committing. It returns false if ctx ends first.
func (s *writeService) awaitOutcome(ctx context.Context, tablet transactionalTablet, write locktable.Intent) bool {
	poll := time.NewTicker(stagedPoll)
	defer poll.Stop()
	for {
		select {
		case <-write.Over:
			return true
		case <-ctx.Done():
			return false
		case <-poll.C:
			if tablet.Finished(write.Txn) { // Another worker has proposed the outcome.
				s.locks.EndIntent(write.Tablet, write.Txn)
			}
		}
	}
}

// awaitReplacingWrites is awaitCommittingWrites for the rows of a request.
//
// The statement then finds such a row replaced, and runs again. A stream of writes could replace the row each time, so the
// request reserves its key, for which those writes wait.
func (s *writeService) awaitReplacingWrites(ctx context.Context, tablet transactionalTablet, granted *locktable.Request) (free bool, _ error) {
	if granted.Rows.IsEmpty() {
		return true, nil
	}
	return s.awaitCommittingWrites(ctx, tablet, granted, func(write locktable.WrittenKeys) (bool, error) {
		replaced, keys, err := write.ReplacedAmong(&granted.Rows)
		if len(keys) > 0 {
			s.locks.Try(&locktable.Request{Owner: granted.Owner, Tablet: granted.Tablet, SharedKeys: reservations(keys), Savepoint: granted.Savepoint, Open: true})
		}
		return err == nil && !replaced.IsEmpty(), err
	})
}

// reservedKey begins the name of a reservation, and no primary key or lock on a value. Transactions hold a reservation in
// mode KeyShare, so it blocks only the writes that replace rows. A lock on the key itself could deadlock with the holder
// of the next version of the row.
const reservedKey = 0xfd

// reservations returns the names under which some primary keys are reserved.
func reservations(keys [][]byte) [][]byte {
	size := len(keys)
	for _, key := range keys {
		size += len(key)
	}
	names, buffer := make([][]byte, len(keys)), make([]byte, 0, size)
	for i, key := range keys {
		from := len(buffer)
		buffer = append(append(buffer, reservedKey), key...)
		names[i] = buffer[from:]
	}
	return names
}
