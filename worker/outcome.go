package worker

import (
	"context"
	"encoding/json"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// outcome finds the outcome of a transaction that is prepared on a tablet.
func (r *resolver) outcome(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	answered := r.silences.ask(preparedTxn{tablet, t.Txn})
	outcome, timestamp, err := r.findOutcome(ctx, tablet, t)
	answered(err)
	return outcome, timestamp, err
}

// findOutcome asks whoever has the outcome now.
func (r *resolver) findOutcome(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	if t.Primary == catalog.MetaGroupID {
		return r.askMeta(ctx, t.Txn)
	}
	if now := r.service.node.Metadata().Follow(t.Primary); len(now) > 0 {
		return r.askPrimary(ctx, tablet, now[0], t)
	}
	// The local metadata may be older than the primary.
	metadata, err := r.service.latestMetadata(ctx)
	if err != nil {
		return 0, 0, err
	}
	switch now := metadata.Follow(t.Primary); {
	case len(now) > 0:
		return r.askPrimary(ctx, tablet, now[0], t)
	case metadata.AwaitsHandOver(t.Primary):
		return 0, 0, sqlstate.New(sqlstate.ConnectionFailure, "primary tablet %d was dropped and has yet to hand over its commit records", t.Primary)
	}
	outcome, timestamp, err := r.askMeta(ctx, t.Txn)
	if table := metadata.TableOf(tablet); err == nil && outcome == pb.TransactResponse_ABORTED && table != nil {
		return r.askParticipants(ctx, table, tablet, t)
	}
	return outcome, timestamp, err
}

// askPrimary asks a primary that exists. If its only replica is damaged, a neighbour's commit is proof enough.
func (r *resolver) askPrimary(ctx context.Context, tablet, primary catalog.TabletID, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	outcome, timestamp, err := r.ask(ctx, t)
	table, _, only := r.service.onlyReplica(primary)
	if !only || sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		return outcome, timestamp, err
	}
	if timestamp, found := r.committedOn(r.neighbours(tablet), t.Txn); found {
		return pb.TransactResponse_COMMITTED, timestamp, nil
	}
	return 0, 0, primaryDamaged(r.service.node.Metadata(), table, primary)
}

// askParticipants finds the outcome of a transaction whose primary was dropped without leaving a commit record. The
// transaction may still have committed, under an earlier release or on replicas that are lost. It counts as committed
// if a neighbour, or any tablet of the participant's table, has committed it.
func (r *resolver) askParticipants(ctx context.Context, table *catalog.Table, tablet catalog.TabletID, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	neighbours := r.neighbours(tablet)
	if timestamp, found := r.committedOn(neighbours, t.Txn); found {
		return pb.TransactResponse_COMMITTED, timestamp, nil
	}
	// Only an abort needs every neighbour: one that is still replaying its log may have the commit.
	if err := r.catchUp(ctx, neighbours); err != nil {
		return 0, 0, err
	}
	if timestamp, found := r.committedOn(neighbours, t.Txn); found {
		return pb.TransactResponse_COMMITTED, timestamp, nil
	}
	for _, sibling := range table.Tablets {
		t.Primary = sibling.ID
		outcome, timestamp, err := r.ask(ctx, t)
		if err != nil || outcome == pb.TransactResponse_COMMITTED || outcome == pb.TransactResponse_STAGED {
			return outcome, timestamp, err
		}
	}
	// A delayed commit may have reached a neighbour during the questions. The table's next tablet would follow it.
	if timestamp, found := r.committedOn(neighbours, t.Txn); found {
		return pb.TransactResponse_COMMITTED, timestamp, nil
	}
	return pb.TransactResponse_ABORTED, 0, nil
}

// askMeta finds the outcome of a transaction that also changes the catalog, or whose primary
// has handed over its commit records.
func (r *resolver) askMeta(ctx context.Context, txn string) (pb.TransactResponse_Outcome, uint64, error) {
	if r.coordinatorAlive(txn, r.service.cfg.resolveAfter) {
		return pb.TransactResponse_STAGED, 0, r.service.checkLeader(catalog.MetaGroupID)
	}
	body, err := json.Marshal(metastore.ResolveTransaction{RequestID: "resolve-" + txn, Txn: txn, Now: r.service.node.Clock().Now()})
	if err == nil {
		body, err = r.service.node.DoMeta(ctx, metastore.CmdResolveTransaction, body)
	}
	var reply metastore.TableReply
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	if reply.Timestamp == 0 {
		return pb.TransactResponse_ABORTED, 0, err
	}
	return pb.TransactResponse_COMMITTED, reply.Timestamp, err
}
