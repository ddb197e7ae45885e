package tablewrite

import (
	"context"
	"slices"

	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// A client may send one attempt of a named write several times, also concurrently. These sendings have the same transaction
// ids. If they bring each tablet the same rows, the tablets take them for repeated steps. Otherwise both could commit on
// different tablets, or one commit could take some segments from each. Such a sending therefore claims an id before it uses it.

// needsClaim reports whether another sending could divide the rows differently, and the write has yet to claim its id.
func (w *Writer) needsClaim() bool {
	if w.txn.named == nil || w.txn.claimedID == w.txn.id || w.streaming() || !w.snap.Meta.Compatibility.Open(compat.ClaimedWrites) {
		return false
	}
	generated := func(column int) bool { return !slices.Contains(w.sent, column) }
	// The segments of streamed rows end where the workers' memory requires it.
	return w.streamed || len(w.parts) > 1 && slices.ContainsFunc(w.table.Partitioning.Columns, generated)
}

// claim makes the write the only user of its transaction id, if it needs that. If the id is taken, claim ends that
// transaction, and continues under the second id unless the transaction has committed.
func (w *Writer) claim(ctx context.Context) error {
	for w.needsClaim() {
		if won, err := w.txn.claim(ctx); won || err != nil {
			return err
		}
		taken := sqlstate.New(sqlstate.SerializationFailure, "this attempt of the write was sent before, and is aborted").
			WithHint("Repeat the write under another id.")
		if err := w.txn.settle(w.describe(), taken); w.txn.mayHaveCommitted() || !w.restart() {
			return err
		}
		w.follow(w.cluster.Current()) // If the table was altered, sending fails.
	}
	return nil
}

// claim ends an empty transaction on the tablet that the write's name chooses. Only the first END of an id gets a timestamp,
// also across splits. A claim whose reply was lost therefore counts as another sending's, which is safe.
func (t *transaction) claim(ctx context.Context) (won bool, _ error) {
	asking, cancel := context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	resp, _, err := t.cfg.Commits.Step(asking, t.layout.snap, &pb.TransactRequest{
		Step: pb.TransactRequest_END, TransactionId: "claim-" + t.id, TabletId: uint64(t.named.Tablets[t.named.home()]),
	})
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		return false, sqlstate.New(sqlstate.ConnectionFailure, "a tablet of %s has not answered in time", t.layout.table.QualifiedName())
	}
	if won = resp.GetCommitTimestamp() != 0; won {
		t.claimedID = t.id
	}
	return won, retry.Cause(ctx, err)
}
