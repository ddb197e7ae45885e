package worker

import (
	"context"
	"encoding/json"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/storage"
)

// outcome finds the outcome of a transaction that is prepared on a tablet.
//
// A transaction over several tables loses its primary if that table is dropped. Once the
// coordinator is silent, it is committed if any tablet of this table has committed it.
func (r *resolver) outcome(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	if t.Primary == catalog.MetaGroupID {
		return r.askMeta(ctx, t.Txn)
	}
	metadata := r.service.node.Metadata()
	table := metadata.TableOf(tablet)
	if table == nil || len(metadata.Follow(t.Primary)) > 0 || r.lives(t.Txn, r.service.cfg.stagedAlone) || !r.dropped(ctx, t.Primary) {
		return r.ask(ctx, t)
	}
	for _, sibling := range table.Tablets {
		t.Primary = sibling.ID
		outcome, timestamp, err := r.ask(ctx, t)
		if err != nil || outcome == pb.TransactResponse_COMMITTED || outcome == pb.TransactResponse_STAGED {
			return outcome, timestamp, err
		}
	}
	return pb.TransactResponse_ABORTED, 0, nil
}

// askMeta finds the outcome of a transaction that also changes the catalog.
func (r *resolver) askMeta(ctx context.Context, txn string) (pb.TransactResponse_Outcome, uint64, error) {
	if r.lives(txn, r.service.cfg.resolveAfter) {
		return pb.TransactResponse_STAGED, 0, nil
	}
	body, err := json.Marshal(consensus.ResolveTransaction{RequestID: "resolve-" + txn, Txn: txn})
	if err == nil {
		body, err = r.service.node.DoMeta(ctx, consensus.MetaResolveTransaction, body)
	}
	var reply consensus.TableReply
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	if reply.Timestamp == 0 {
		return pb.TransactResponse_ABORTED, 0, err
	}
	return pb.TransactResponse_COMMITTED, reply.Timestamp, err
}

// dropped reports whether the meta group's quorum confirms that a tablet is gone. The
// local metadata alone may be older than the tablet.
func (r *resolver) dropped(ctx context.Context, tablet catalog.TabletID) bool {
	body, err := r.service.node.DoMeta(ctx, consensus.MetaReadSnapshot, []byte("{}"))
	var latest consensus.MetaSnapshot
	return err == nil && json.Unmarshal(body, &latest) == nil && len(latest.Follow(tablet)) == 0
}
