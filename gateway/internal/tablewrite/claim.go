package tablewrite

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/compat"
	"skein/internal/exec/vec"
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
	// The segments of streamed rows end where the workers' memory requires it.
	return w.streamed || len(w.parts) > 1 && w.generatesKeys()
}

// excludeSkipped ends the transaction of a small keyless write on the new tablets, if its name chooses one that this gateway
// cannot use yet. Another sending may use it. Unlike a claim, this costs nothing once the tablet is in use.
func (w *Writer) excludeSkipped() error {
	named := w.txn.named
	if named == nil || len(w.parts) == 1 || !w.snap.Meta.Compatibility.Open(compat.ClaimedWrites) {
		return nil
	}
	if final, ok := named.anchor(w.snap.Meta, w.table, math.MaxUint64); !ok || w.table.Tablets[final].ID == w.run.part.tablet {
		return nil
	}
	var skipped []twophase.Staged
	fenced := w.snap.FencedVersion(w.table)
	for _, t := range w.table.Tablets {
		if t.Added > fenced {
			skipped = append(skipped, twophase.Staged{Txn: w.txn.id, Tablet: t.ID})
		}
	}
	switch outcomes := w.cfg.Commits.End(w.snap, skipped); {
	case slices.Contains(outcomes, pb.TransactResponse_COMMITTED):
		return errAttemptCommitted
	case slices.ContainsFunc(outcomes, func(o pb.TransactResponse_Outcome) bool { return o != pb.TransactResponse_ABORTED }):
		return sqlstate.New(sqlstate.ConnectionFailure, "a new tablet of %s has not answered in time", w.table.QualifiedName()).
			WithHint("Repeat the write with its id and the next attempt number.")
	}
	return nil
}

// placeClaims chooses the tablet that records the claims, before any row is known. Serial numbers and times ascend, so
// their rows need the last range anyway.
func (w *Writer) placeClaims() {
	w.txn.claimAt = w.txn.named.Tablets[w.txn.named.home()]
	if kind := w.table.Partitioning.Kind; kind == catalog.Range || kind == catalog.TimeRange {
		w.claimOn(w.table.Tablets[len(w.table.Tablets)-1].ID)
	}
}

// generatesKeys reports whether the server fills in a partition column of a named write.
func (w *Writer) generatesKeys() bool {
	return slices.ContainsFunc(w.table.Partitioning.Columns, func(column int) bool { return !slices.Contains(w.sent, column) })
}

// claimAtFirstRow moves the claims of a stream to the tablet of its first row, if all sendings agree on that. The write then
// needs no tablet that gets none of its rows, unless a split leads to the first successor. b is the first batch.
func (w *Writer) claimAtFirstRow(b *columnar.Batch) error {
	if w.txn.named == nil || w.table.Keyless() || w.generatesKeys() || len(w.parts) == 1 || b.Rows() == 0 {
		return nil
	}
	ordinals, err := w.router.Route(b.Cols, b.Len, nil)
	if err != nil {
		return err
	}
	w.claimOn(w.table.Tablets[ordinals[vec.RowAt(b.Sel, 0)]].ID)
	return nil
}

// claimOn moves the claims to a tablet, or to its predecessor in the client's list, which is the same before and after a split.
func (w *Writer) claimOn(tablet catalog.TabletID) {
	precedes := func(id catalog.TabletID) bool { return slices.Contains(w.snap.Meta.Follow(id), tablet) }
	if at := slices.IndexFunc(w.txn.named.Tablets, precedes); at >= 0 {
		w.txn.claimAt = w.txn.named.Tablets[at]
	}
}

// claim makes the write the only user of its transaction id, if it needs that. If the id is taken, claim ends that
// transaction, and continues under the second id unless the transaction has committed.
func (w *Writer) claim(ctx context.Context) error {
	for w.needsClaim() {
		if won, err := w.txn.claim(ctx, w.txn.id); won || err != nil {
			return err
		}
		w.txn.resent = true
		taken := sqlstate.New(sqlstate.SerializationFailure, "this attempt of the write was sent before, and is aborted").
			WithHint("Repeat the write under another id.")
		if err := w.txn.settle(w.describe(), taken); w.txn.mayHaveCommitted() || !w.restart() {
			return err
		}
		w.follow(w.cluster.Current()) // If the table was altered, sending fails.
	}
	return nil
}

// mayBeShared reports whether there is a sign that another sending uses an id whose outcome is unknown. The winner of the
// first id learns of a loser only by claiming the second.
func (t *transaction) mayBeShared(ctx context.Context, id string) bool {
	if t.resent || t.claimedID == "" || t.claimedID == id {
		return t.resent || t.mayBeSkipped()
	}
	won, _ := t.claim(ctx, id) // Without an answer the id may be taken.
	return !won
}

// maxClaimToken keeps a token in the past, because it travels as a timestamp.
const maxClaimToken = 1 << 56

// claim ends an empty transaction with a random token. Each END of an id gets the token of the first, also across splits, so
// a claim whose reply was lost can be repeated.
func (t *transaction) claim(ctx context.Context, id string) (won bool, _ error) {
	if t.token == 0 {
		t.token = 1 + rand.Uint64N(maxClaimToken)
	}
	asking, cancel := context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	resp, _, err := t.cfg.Commits.Step(asking, t.layout.snap, &pb.TransactRequest{
		Step: pb.TransactRequest_END, TransactionId: "claim-" + id, TabletId: uint64(t.claimAt), CommitTimestamp: t.token,
	})
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		return false, sqlstate.New(sqlstate.ConnectionFailure, "a tablet of %s has not answered in time", t.layout.table.QualifiedName())
	}
	if won = resp.GetCommitTimestamp() == t.token; won {
		t.claimedID = id
	}
	return won, retry.Cause(ctx, err)
}
