package worker

import (
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/worker/internal/locktable"
)

// lockAvailable implements SKIP LOCKED. It locks the wanted rows that still exist and are free, removes the other rows
// from wanted, and lists them in the response. It reports busy keys, but locks no key.
func (s *writeService) lockAvailable(request *pb.LockRequest, wanted *locktable.Request, response *pb.LockResponse) error {
	tablet, err := s.transactionalTablet(wanted.Tablet)
	if err != nil {
		return err
	}
	candidates, err := flightproto.DecodeRowSet(request.GetCandidates())
	if err != nil {
		return err
	}
	candidates.Or(&wanted.Rows)
	changed := deletedRows(tablet, &candidates)
	wanted.Rows.AndNot(changed)
	busy := s.locks.TryEach(wanted, &candidates)
	wanted.Rows.AndNot(busy)
	changed.Or(deletedRows(tablet, &wanted.Rows)) // A holder may have committed just before the grant.
	wanted.Rows.AndNot(changed)
	response.BusyKeys = s.locks.BusyKeys(wanted)
	response.Outcome, response.Busy, response.Changed = pb.LockResponse_GRANTED, flightproto.EncodeRowSet(busy), flightproto.EncodeRowSet(changed)
	return nil
}

// deletedRows returns the subset of some committed rows that has since been deleted. It bisects, because that subset is
// usually small.
func deletedRows(tablet transactionalTablet, rows *roaring64.Bitmap) *roaring64.Bitmap {
	deleted := roaring64.New()
	var search func(ids []uint64)
	search = func(ids []uint64) {
		switch {
		case len(ids) == 0 || !tablet.AnyDeleted(roaring64.BitmapOf(ids...)):
		case len(ids) == 1:
			deleted.Add(ids[0])
		default:
			search(ids[:len(ids)/2])
			search(ids[len(ids)/2:])
		}
	}
	search(rows.ToArray())
	return deleted
}
