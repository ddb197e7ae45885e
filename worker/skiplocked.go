package worker

import (
	"context"

	"skein/flightproto"
	"skein/flightproto/pb"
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
	busy := s.locks.TryEach(wanted, &candidates)
	wanted.Rows.AndNot(busy)
	free, err := s.awaitReplacingWrites(ctx, tablet, wanted)
	if err != nil {
		return err
	}
	if !free {
		busy.Or(&wanted.Rows)
		wanted.Rows.Clear()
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
