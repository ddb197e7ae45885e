package worker

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// releaseSubject stands in for the transaction id of an IN_DOUBT step.
	releaseSubject = "release"
	// releaseCalls bounds the concurrent calls to participants, and the concurrent proposals.
	releaseCalls = 32
)

// recordKeeper is a Tablet that can be the primary of a transaction with several participants.
type recordKeeper interface {
	CommitRecords() []storage.CommitRecord
	CommitRecordCount() int
}

var _ recordKeeper = realTablet{}

// releaser garbage-collects the commit records of the tablets that this node leads, and those of the meta group if this
// node leads it. A round queries each participant once, and batches the releases of each primary.
//
// # Release of commit records
//
// Invariant: a commit record exists for as long as any participant is still prepared for its transaction. Recovery
// presumes abort when the primary has no outcome (see resolver), so an early release could make one participant abort a
// transaction that the others have committed.
//
// A record is therefore released only when every participant has either left its table (see ask) or answered that the
// transaction is not in doubt. A participant that is unreachable keeps the record alive, with no timeout. The answer is
// trustworthy because the replica first becomes readable at the commit timestamp (see listInDoubt). Otherwise a replica
// that has not yet applied the Prepare would look like one that has applied the Commit.
type releaser struct{ service *writeService }

// run runs rounds until the server closes.
func (r releaser) run() {
	tick := time.NewTicker(max(r.service.cfg.resolveAfter, r.service.cfg.resolveInterval))
	defer tick.Stop()
	for {
		select {
		case <-r.service.ctx.Done():
			return
		case <-tick.C:
			r.round(r.service.ctx)
		}
	}
}

func (r releaser) leadsMeta() bool { return r.service.node.MetaStatus().Leader == r.service.node.ID() }

// ledPrimaries returns the tablets that this node leads and that have commit records. It omits tablets that a split or
// merge has replaced, because their successors have the records.
func (r releaser) ledPrimaries() map[catalog.TabletID]recordKeeper {
	node, led := r.service.node, map[catalog.TabletID]recordKeeper{}
	for _, id := range ledWithTransactions(node) {
		tablet, _ := node.Tablet(id)
		if keeper, ok := tablet.(recordKeeper); ok && keeper.CommitRecordCount() > 0 && !node.Metadata().Replaced(id) {
			led[id] = keeper
		}
	}
	return led
}

// pendingCount counts the records that this node has to release.
func (r releaser) pendingCount() (n int) {
	for _, keeper := range r.ledPrimaries() {
		n += keeper.CommitRecordCount()
	}
	if r.leadsMeta() {
		n += len(r.service.node.Metadata().CommitRecords)
	}
	return n
}

// records lists the records that this node has to release, by primary.
func (r releaser) records() map[catalog.TabletID][]metastore.CommitRecord {
	all := map[catalog.TabletID][]metastore.CommitRecord{}
	for id, keeper := range r.ledPrimaries() {
		for _, c := range keeper.CommitRecords() {
			all[id] = append(all[id], metastore.CommitRecord{Txn: c.Txn, Timestamp: c.Result.Timestamp, Participants: c.Participants})
		}
	}
	if r.leadsMeta() {
		all[catalog.MetaGroupID] = r.service.node.Metadata().CommitRecords
	}
	return all
}

func (r releaser) round(ctx context.Context) {
	records := r.records()
	newest := map[catalog.TabletID]uint64{} // commit timestamp, by participant
	for _, list := range records {
		for _, record := range list {
			for _, id := range record.Participants {
				newest[id] = max(newest[id], record.Timestamp)
			}
		}
	}
	inDoubt := r.askAll(ctx, newest)
	var group errgroup.Group
	group.SetLimit(releaseCalls)
	for _, primary := range slices.Sorted(maps.Keys(records)) {
		var applied []string
		for _, record := range records[primary] {
			if !slices.ContainsFunc(record.Participants, func(id catalog.TabletID) bool { return inDoubt[id] == nil || inDoubt[id][record.Txn] }) {
				applied = append(applied, record.Txn)
			}
		}
		for txns := range slices.Chunk(applied, storage.MaxRelease) {
			group.Go(func() error { return r.release(ctx, primary, txns) })
		}
	}
	if err := group.Wait(); err != nil && ctx.Err() == nil {
		r.service.log.Warn("releasing commit records failed, will retry", "err", err)
	}
}

// askAll returns the transactions that participants have yet to apply, among those committed up
// to a timestamp. A participant that does not answer has no entry.
func (r releaser) askAll(ctx context.Context, upTo map[catalog.TabletID]uint64) map[catalog.TabletID]map[string]bool {
	// The local metadata may predate a participant. Only a quorum read can prove that the participant was dropped.
	latest := sync.OnceValues(func() (*metastore.MetaSnapshot, error) { return r.service.latestMetadata(ctx) })
	var mu sync.Mutex
	answers := map[catalog.TabletID]map[string]bool{}
	var group errgroup.Group
	group.SetLimit(releaseCalls)
	for _, id := range slices.Sorted(maps.Keys(upTo)) {
		group.Go(func() error {
			txns, err := r.ask(ctx, id, upTo[id], latest)
			if err != nil {
				return err
			}
			set := make(map[string]bool, len(txns))
			for _, txn := range txns {
				set[txn] = true
			}
			mu.Lock()
			defer mu.Unlock()
			answers[id] = set
			return nil
		})
	}
	if err := group.Wait(); err != nil && ctx.Err() == nil {
		r.service.log.Warn("commit records are kept until unreachable participants answer", "tablets", len(upTo)-len(answers), "err", err)
	}
	return answers
}

// ask lists the in-doubt transactions of a tablet. A tablet that belongs to no table has none that matter: a split,
// merge or rewrite waits for them, and a drop discards their rows.
func (r releaser) ask(ctx context.Context, id catalog.TabletID, upTo uint64, latest func() (*metastore.MetaSnapshot, error)) ([]string, error) {
	if r.service.node.Metadata().TableOf(id) == nil {
		if metadata, err := latest(); err != nil || metadata.TableOf(id) == nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	response, err := r.service.send(ctx, &pb.TransactRequest{
		Step: pb.TransactRequest_IN_DOUBT, TransactionId: releaseSubject, TabletId: uint64(id), CommitTimestamp: upTo,
	})
	return response.GetInDoubt(), err
}

func (r releaser) release(ctx context.Context, primary catalog.TabletID, txns []string) error {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if primary != catalog.MetaGroupID {
		_, err := r.service.node.Propose(ctx, primary, storage.Release{Txns: txns})
		return err
	}
	body, err := json.Marshal(metastore.ReleaseCommits{Txns: txns})
	if err == nil {
		_, err = r.service.node.DoMeta(ctx, metastore.CmdReleaseCommits, body)
	}
	return err
}

// listInDoubt answers IN_DOUBT. A replica that is readable at a commit timestamp has applied the transaction's Prepare,
// even if it was lagging or lost applied state in a restart. If the transaction is not in doubt there, its Commit is
// therefore durable in the tablet's log.
func (s *writeService) listInDoubt(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	id, timestamp := catalog.TabletID(request.GetTabletId()), request.GetCommitTimestamp()
	if timestamp == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "listing the transactions in doubt on tablet %d needs a timestamp", id)
	}
	if err := s.observe(timestamp); err != nil {
		return nil, err
	}
	if err := s.node.ReadAt(ctx, id, timestamp); err != nil {
		return nil, toWireError(err)
	}
	tablet, ok := s.node.Tablet(id)
	if !ok {
		return nil, toWireError(consensus.ErrTabletNotHere)
	}
	response := &pb.TransactResponse{Clock: s.node.Clock().Now()}
	for _, t := range tablet.InDoubt() {
		response.InDoubt = append(response.InDoubt, t.Txn)
	}
	return response, nil
}
