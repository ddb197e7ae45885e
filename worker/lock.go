package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/proto/lockmode"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/locktable"
)

const (
	// lockLease is how long locks outlive the last heartbeat of their gateway.
	lockLease = 8 * time.Second
	// lockWait is how long one request waits. The gateway then asks the current leader again.
	lockWait = 2 * time.Second
	// writersWait is how long one request waits for the writers of a tablet that it has closed.
	writersWait = 250 * time.Millisecond
	// closedFor is how long a tablet stays closed after the last CLOSE or SEAL request, so that a dead gateway leaves
	// nothing closed.
	closedFor = 2 * time.Second
)

// lock answers skein.lock.
func (s *writeService) lock(ctx context.Context, request *pb.LockRequest) (*pb.LockResponse, error) {
	if err := s.auth.authorize(ctx, request.GetTransactionId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	wanted, err := decodeLocks(request)
	if err != nil {
		return nil, err
	}
	find := s.writableAt
	if request.GetMode() == pb.LockRequest_WAIT && len(wanted.Keys) == 0 && !request.GetCheckStaged() {
		find = s.hostedTable // It waits for the locks of the commits that concern it.
	}
	table, err := find(ctx, &pb.WriteHeader{TableId: request.GetTableId()}, request.GetMetadataVersion(), wanted.Tablet)
	if err != nil {
		return nil, err
	}
	if request.GetMode() == pb.LockRequest_WAIT {
		s.yieldToWaitingWrites(ctx, request, wanted)
	}
	return s.grant(ctx, request, table, wanted)
}

// lockFound runs the lock request of a lookup for the row that it has found.
func (s *writeService) lockFound(ctx context.Context, request *pb.LockRequest, table *catalog.Table, row uint64) (*pb.LockResponse, error) {
	wanted, err := decodeLocks(request)
	if err != nil {
		return nil, err
	}
	wanted.Rows.Add(row)
	s.yieldToWaitingWrites(ctx, request, wanted)
	return s.grant(ctx, request, table, wanted)
}

// grant answers an authorized request.
func (s *writeService) grant(ctx context.Context, request *pb.LockRequest, table *catalog.Table, wanted *locktable.Request) (_ *pb.LockResponse, err error) {
	if request.GetLeaderOnly() && !s.isElected(ctx, wanted.Tablet) {
		return &pb.LockResponse{Outcome: pb.LockResponse_NOT_LEADER}, nil
	}
	if response, err := s.admitWriter(ctx, request, table); response != nil || err != nil {
		return response, err
	}
	added := &locktable.Request{Tablet: wanted.Tablet, Rows: *s.locks.Missing(wanted), Mode: wanted.Mode}
	response := &pb.LockResponse{Outcome: pb.LockResponse_BUSY}
	if request.GetMode() == pb.LockRequest_SKIP {
		err = s.lockAvailable(ctx, request, wanted, response)
		added.Rows.And(&wanted.Rows)
	} else {
		err = whenStaged(ctx, func() error { return s.lockAll(ctx, request, wanted, response) })
	}
	if request.GetMode() != pb.LockRequest_CHECK && !response.Contended {
		response.Contended = s.locks.ReleasedSince(added, request.GetSnapshot())
	}
	if errors.Is(err, storage.ErrClosed) { // The replica was removed while the request waited.
		err = toWireError(consensus.ErrTabletNotHere)
	}
	if err == nil && request.GetMode() != pb.LockRequest_CHECK {
		err = s.confirmGrant(ctx, request, table, response)
	}
	response.Clock = s.node.Clock().Now()
	return response, err
}

// confirmGrant withdraws a response if the tablet's locks have moved while the request ran.
func (s *writeService) confirmGrant(ctx context.Context, request *pb.LockRequest, table *catalog.Table, response *pb.LockResponse) error {
	id := catalog.TabletID(request.GetUncommitted().GetTabletId())
	err := s.mover.awaitSettled(ctx, table, id)
	if err == nil && request.GetLeaderOnly() && !s.isElected(ctx, id) {
		response.Outcome = pb.LockResponse_NOT_LEADER
	}
	replaced := err != nil && s.node.Metadata().Replaced(id)
	if replaced || response.Outcome == pb.LockResponse_NOT_LEADER { // The next waiter learns it at once.
		s.locks.ReleaseUncopied(id, request.GetTransactionId())
	}
	return err
}

// isElected reports whether this worker leads a tablet. It wakes a sleeping one, of which two workers may each presume to
// be the leader.
func (s *writeService) isElected(ctx context.Context, id catalog.TabletID) bool {
	if node, ok := s.node.(realNode); ok {
		return node.node.Host().IsElected(consensus.FailFast(ctx), id)
	}
	leader, _ := s.node.Leader(id)
	return leader == s.node.ID()
}

// decodeLocks returns the locks that a request asks for.
func decodeLocks(request *pb.LockRequest) (*locktable.Request, error) {
	rows, err := flightproto.DecodeRowSet(request.GetRows())
	wanted := &locktable.Request{
		Owner: request.GetTransactionId(), Tablet: catalog.TabletID(request.GetUncommitted().GetTabletId()), Open: true,
		Rows: rows, Keys: request.GetKeys(), SharedKeys: request.GetSharedKeys(), Savepoint: request.GetSavepoint(),
	}
	switch {
	case request.GetMode() == pb.LockRequest_AWAIT:
		wanted.Mode, wanted.Transient = lockmode.Check, true
	case request.GetSharedRows():
		wanted.Mode = lockmode.Share
	case request.GetRowsUnchanged():
		wanted.Mode = lockmode.Update
	}
	if set := request.GetKeySet(); set != nil {
		if !slices.IsSorted(set.GetHashes()) {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "the hashes of a request for locks are not in order")
		}
		wanted.KeySet = &locktable.KeySet{Prefix: set.GetPrefix(), Hashes: set.GetHashes(), All: set.GetAll(), Mode: lockmode.KeyExclusive}
		if set.GetShared() {
			wanted.KeySet.Mode = lockmode.KeyShare
		}
	}
	return wanted, err
}

// admitWriter handles the table-level part of a lock request. It returns a nil response if the request may proceed to
// its rows and keys.
func (s *writeService) admitWriter(ctx context.Context, request *pb.LockRequest, table *catalog.Table) (*pb.LockResponse, error) {
	id, owner := catalog.TabletID(request.GetUncommitted().GetTabletId()), request.GetTransactionId()
	mode, join := request.GetMode(), request.GetJoin()
	writers := &locktable.Request{Owner: owner, Tablet: id, Transient: true, Writers: true, Preempt: request.GetPreempt()}
	granted := true
	switch {
	case table.Lock != nil && table.Lock.Holder == owner:
		s.locks.Evict(id, owner)
		return nil, nil
	case mode != pb.LockRequest_CLOSE && mode != pb.LockRequest_SEAL && mode != pb.LockRequest_REOPEN && join == pb.LockRequest_NONE:
		return nil, nil
	case table.Version > request.GetMetadataVersion():
		return nil, staleTable(table, request.GetMetadataVersion())
	case mode == pb.LockRequest_REOPEN:
		s.locks.Close(id, owner, table.Version, 0)
	case mode == pb.LockRequest_SEAL:
		granted = s.locks.Seal(writers, table.Version, closedFor)
	case mode == pb.LockRequest_CLOSE:
		s.locks.Close(id, owner, table.Version, closedFor)
		ctx, cancel := context.WithTimeout(ctx, writersWait)
		defer cancel()
		granted = s.locks.Acquire(ctx, writers)
	case s.locks.Join(locktable.Writer{
		Owner: owner, Tablet: id, Version: table.Version, Savepoint: request.GetSavepoint(), Anyway: join == pb.LockRequest_ANYWAY, Protected: request.GetProtected(),
	}):
		return nil, nil
	default:
		return &pb.LockResponse{Outcome: pb.LockResponse_CLOSED}, nil
	}
	if !granted {
		return &pb.LockResponse{Outcome: pb.LockResponse_BUSY}, nil
	}
	return &pb.LockResponse{Outcome: pb.LockResponse_GRANTED}, nil
}

// acquire reports whether a request is granted within the time that its mode allows. It sets response.Contended if it
// had to wait.
func (s *writeService) acquire(ctx context.Context, mode pb.LockRequest_Mode, wanted *locktable.Request, response *pb.LockResponse) bool {
	switch {
	case mode == pb.LockRequest_CHECK || s.locks.Try(wanted):
		return true
	case mode == pb.LockRequest_NO_WAIT:
		return false
	}
	response.Contended = true
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	return s.locks.Acquire(ctx, wanted)
}

// lockAll takes the locks of a request, and sets the outcome. It locks new keys last, because a
// statement whose row has changed may not need them.
func (s *writeService) lockAll(ctx context.Context, request *pb.LockRequest, wanted *locktable.Request, response *pb.LockResponse) error {
	response.Outcome = pb.LockResponse_BUSY
	first, keys := *wanted, &locktable.Request{Owner: wanted.Owner, Tablet: wanted.Tablet, Keys: wanted.Keys, Savepoint: wanted.Savepoint, Open: true}
	first.Keys = nil
	if !s.acquire(ctx, request.GetMode(), &first, response) {
		return nil
	}
	tablet, err := s.transactionalTablet(wanted.Tablet)
	if err != nil {
		return err
	}
	if holds := request.GetMode() != pb.LockRequest_CHECK && !wanted.Transient; holds {
		if free, err := s.awaitReplacingWrites(ctx, tablet, wanted); !free {
			return err
		}
	}
	if changed, err := tablet.HasDeleted(&wanted.Rows); err != nil {
		return err
	} else if changed {
		response.Outcome = pb.LockResponse_ROW_CHANGED
		return nil
	}
	k := &keyLocker{writeService: s, tablet: tablet, request: request, response: response, wanted: keys}
	k.own, err = decodeUncommitted(request.GetUncommitted())
	if err != nil {
		return err
	}
	if err := k.lockListed(ctx); err != nil || response.Outcome != pb.LockResponse_GRANTED || !request.GetCheckStaged() {
		return err
	}
	return k.lockStaged(ctx)
}

// unlock releases the locks of a transaction that has ended on a tablet. The abort of a subtransaction does not release
// its parent's locks. An open transaction keeps its locks after an abort too, because it may repeat its commit.
func (s *writeService) unlock(tablet catalog.TabletID, txn string, outcome storage.Outcome) {
	if outcome == storage.Committed || outcome == storage.Aborted {
		s.locks.EndIntent(tablet, txn)
	}
	switch {
	case outcome == storage.Committed:
		s.releaseLocks(tablet, flightproto.ParentTransaction(txn))
	case outcome == storage.Aborted && !s.locks.IsOpen(tablet, lockmove.Committer(txn)):
		s.releaseLocks(tablet, lockmove.Committer(txn))
	}
}

// releaseLocks frees an owner's locks in a tablet, and their copies.
func (s *writeService) releaseLocks(tablet catalog.TabletID, owner string) {
	if copies := s.locks.Release(tablet, owner); len(copies) > 0 {
		s.mover.releaseCopies(lockmove.Release{Owner: owner, Tablets: copies})
	}
}
