package worker

import (
	"context"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/storage"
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

// finishClaim makes the intent of the keys from beginClaim Committing. It waits briefly for the locks on them, and aborts
// the write if one remains.
//
// The step may have reached the log through another worker. An error alone would then hide its commit, so the log decides.
func (s *writeService) finishClaim(ctx context.Context, request *pb.TransactRequest, keys *stagedKeys) error {
	if keys == nil {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, passedWait)
	defer cancel()
	for waiting.Err() == nil {
		wait, err := keys.claim(*keys)
		if err != nil {
			return markAmbiguous(err)
		}
		if wait == nil {
			return nil
		}
		s.awaitHolders(waiting, wait)
	}
	result, err := s.node.Propose(ctx, keys.id, storage.Resolve{Txn: keys.txn, Since: request.GetSince(), Now: s.node.Clock().Now()})
	if err != nil {
		return markAmbiguous(err)
	}
	if result.Outcome != storage.Aborted {
		return nil // The step itself reports what the tablet has decided.
	}
	s.unlock(keys.id, keys.txn, storage.Aborted)
	return errLocked(keys.tablet.Table())
}
