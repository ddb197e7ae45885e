package worker

import (
	"context"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/types/rowid"
	"skein/worker/internal/locktable"
)

// lockAvailable implements SKIP LOCKED. It locks the wanted rows that still exist and are free, removes the other rows
// from wanted, and lists them in the response. It reports busy keys, but locks no key.
func (s *writeService) lockAvailable(ctx context.Context, request *pb.LockRequest, wanted *locktable.Request, response *pb.LockResponse) error {
	tablet, err := s.transactionalTablet(wanted.Tablet)
	if err != nil {
		return err
	}
	candidates, err := flightproto.DecodeRowSet(request.GetCandidates())
	if err != nil {
		return err
	}
	candidates.Or(&wanted.Rows)
	changed, err := tablet.DeletedAmong(&candidates)
	if err != nil {
		return err
	}
	wanted.Rows.AndNot(changed)
	added := s.locks.Missing(wanted)
	busy := s.locks.TryEach(wanted, &candidates)
	wanted.Rows.AndNot(busy)
	replaced, err := s.stillBeingReplaced(ctx, tablet, wanted)
	if err != nil {
		return err
	}
	if !replaced.IsEmpty() { // The write may yet abort, and a skipped row must not stay locked.
		busy.Or(replaced)
		wanted.Rows.AndNot(replaced)
		added.And(replaced)
		s.locks.ReleaseRows(wanted.Tablet, wanted.Owner, wanted.Mode, added)
	}
	late, err := tablet.DeletedAmong(&wanted.Rows) // A holder may have committed just before the grant.
	if err != nil {
		return err
	}
	changed.Or(late)
	wanted.Rows.AndNot(changed)
	response.BusyKeys = s.locks.BusyKeys(wanted)
	response.Outcome, response.Busy, response.Changed = pb.LockResponse_GRANTED, flightproto.EncodeRowSet(busy), flightproto.EncodeRowSet(changed)
	return nil
}

// stillBeingReplaced waits for the committing writes that replace rows of a granted request. It returns the rows of those
// that have no outcome after commitWait. Unlike awaitReplacingWrites, it reserves no keys, because the statement does not
// come back for a replaced row.
func (s *writeService) stillBeingReplaced(ctx context.Context, tablet transactionalTablet, granted *locktable.Request) (*rowid.Set, error) {
	undecided := new(rowid.Set)
	committing := s.locks.IntentsOfOthers(granted.Tablet, granted.Owner, locktable.Committing)
	if len(committing) == 0 || granted.Rows.IsEmpty() {
		return undecided, nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	for _, write := range committing {
		replaced, _, err := write.Keys.ReplacedAmong(&granted.Rows)
		if err != nil {
			return nil, err
		}
		if !replaced.IsEmpty() && !s.awaitOutcome(ctx, tablet, write) {
			undecided.Or(replaced)
		}
	}
	return undecided, nil
}
