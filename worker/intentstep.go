package worker

import (
	"context"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/worker/internal/locktable"
)

// passedWait is how long a step waits for the transactions that have passed its write since the upload ended. Other
// participants may be prepared already, and keep their readers waiting.
const passedWait = time.Second

// beginClaim returns the keys of a step that prepares or commits staged rows, if finishClaim must compare them with the
// locks. Otherwise it returns nil.
//
// A transaction that has locked its keys needs no comparison. But other requests find its staged keys by the ids of its
// subtransactions. So beginClaim gives it an intent before it absorbs those.
func (s *writeService) beginClaim(request *pb.TransactRequest) *stagedKeys {
	step := request.GetStep()
	if step != pb.TransactRequest_PREPARE && step != pb.TransactRequest_COMMIT || request.GetSegments() == 0 {
		return nil
	}
	site, hasLocks := s.intentSite(catalog.TabletID(request.GetTabletId()), request.GetTransactionId())
	if !hasLocks || len(site.tablet.Table().PrimaryKey) == 0 || site.tablet.Prepared(site.txn) {
		return nil
	}
	keys := stagedKeys{site}
	if _, published := s.locks.Intent(site.id, site.txn); published || !s.locks.IsOpen(site.id, site.owner) {
		return &keys
	}
	if len(request.GetSubtransactions()) > 0 {
		site.publish(keys, locktable.Committing)
	}
	return nil
}

// finishClaim makes the intent of the keys from beginClaim Committing. It waits briefly for the locks on them.
//
// If a lock remains, the write goes on, because a load cannot run again. The lock's holder is then in the same position as
// one that has lost its lock: the tablet refuses its commit if it conflicts with the write.
func (s *writeService) finishClaim(ctx context.Context, keys *stagedKeys) error {
	if keys == nil {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, passedWait)
	defer cancel()
	for waiting.Err() == nil {
		wait, err := keys.claim(*keys)
		if wait == nil || err != nil {
			return err
		}
		s.awaitHolders(waiting, wait)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	keys.publish(*keys, locktable.Committing)
	return nil
}
