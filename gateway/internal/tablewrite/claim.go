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

// needsClaim reports whether another sending could divide the rows differently, and the write has yet to claim its id.
func (w *Writer) needsClaim() bool {
	unclaimed := w.txn.named != nil && w.txn.claimedID != w.txn.id
	if !unclaimed || w.streaming() || !w.snap.Meta.Compatibility.Open(compat.ClaimedWrites) {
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
	routedBySentKeys := w.txn.named != nil && !w.table.Keyless() && !w.generatesKeys()
	if !routedBySentKeys || len(w.parts) == 1 || b.Rows() == 0 {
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

// claim makes the write the only user of its transaction id, if it needs that. It runs before any row is sent under the id.
//
// A client names a write so that it can repeat it without storing the rows twice. The transaction id is derived from the name,
// and a tablet commits an id only once. That suffices if a repetition brings each tablet the same rows. But if the server
// generates a partition column, the repetition gets other values, and can commit on other tablets. And if the rows are streamed,
// its segments can end at other rows, and one commit could take some segments from each. A claim lets only one use the id.
//
// # Terms
//
//   - An attempt is a try that the client has numbered. It has two transaction ids (IdempotencyKey.transactions). The second
//     serves if the first is known to have aborted. Writer.Deduplicate ends the earlier attempts, which needs no claim.
//   - A sending is one request with an attempt. A proxy or a driver may send an attempt twice, also at the same time and to two
//     gateways. Each sending has its own Writer, and its own random token.
//   - END is the step that aborts a transaction on a tablet, and returns the outcome there. It changes nothing if the
//     transaction has an outcome already, or is prepared and has another tablet as its primary.
//   - A claim of the id X is an END of the empty transaction "claim-X", with the token. The tablet logs the first token with
//     the abort, and returns it to every END. The sending that gets its own token back has won.
//
// The word has other uses in the commit path, which are unrelated. A claim in package txn lists the locks that a statement
// needs in a tablet. A worker's write claims its keys when it checks its intent against the locks of transactions.
//
// # Steps
//
//  1. placeClaims and claimAtFirstRow choose the tablet for the claims, from what all sendings have in common.
//  2. transaction.claim claims the first id. The winner goes on to send its rows. A write that is not streamed needs no claim if
//     it has all its partition columns, or if its table has one tablet (needsClaim). No write claims before the gate
//     compat.ClaimedWrites is open.
//  3. The loser does not wait for the winner, whose gateway may be dead. It ends the id on all tablets of the table
//     (transaction.settle). If one reports a commit, the rows are stored, and the loser returns errAttemptCommitted.
//  4. If the id has aborted, the loser takes the second id (Writer.restart), and repeats steps 2 and 3. If that id was taken and
//     has aborted too, it fails with 40001.
//  5. After any failure the caller asks Writer.Outcome. Before that passes a 40001 on, it ends both ids. If one has committed,
//     it returns the row count of that commit instead.
//
// # Example
//
// TestClaimExample runs this. A table has the tablets 2, 3 and 4, and a generated key. Attempt 0 of the write "a" has one row, and
// the ids X and Y. Its name chooses tablet 2 for the claims. It is sent twice. Sending A has the token 7, and a key that belongs
// to tablet 3. Sending B has the token 8, and a key of tablet 4. Without claims, each would commit X on its own tablet.
//
//	Sending  Step                       Tablets   Answer
//	A        END claim-X with token 7   2         7: A has won X
//	B        END claim-X with token 8   2         7: B has lost X
//	B        END X                      2, 3, 4   aborted, as A has not committed yet
//	B        END claim-Y with token 8   2         8: B has won Y
//	B        COMMIT Y with its row      4         committed
//	A        COMMIT X with its row      3         40001, as X has aborted
//	A        END X, and END Y           2, 3, 4   Y has committed on tablet 4
//
// Both sendings report one row, and only B's is stored. Had A committed before B's END of X, B would have found that commit, and
// only A's row would be stored. Had A ended Y before B's commit, both would fail with 40001, and no row would be stored. So would
// all three if a third sending came between B's claim of Y and its commit, because that one loses and ends both ids.
//
// # Failures
//
//   - If the reply to a claim is lost, the step is repeated with the same token, and gets the same answer.
//   - If the tablet of the claims does not answer in time, the write fails with 08006. It has sent no row under that id.
//   - If the loser cannot learn the outcome of an id, it fails with 40003. A 40001 would make the client store the rows under a
//     new name, although the winner may commit.
//
// # Invariants
//
//   - Of the sendings that need a claim, at most one sends rows under an id. This holds for as long as the tablet keeps the
//     outcome of the claim: see docs/internals/forgetting.md.
//   - A sending takes the second id only when the first can no longer commit. At most one of the two therefore commits.
func (w *Writer) claim(ctx context.Context) error {
	for w.needsClaim() {
		if won, err := w.txn.claim(ctx, w.txn.id); won || err != nil {
			return err
		}
		w.txn.resent = true
		taken := sqlstate.New(sqlstate.SerializationFailure, "this attempt of the write was sent before, and is aborted").
			WithHint("Repeat the write under another id.")
		// settle returns taken if the id has aborted, and only then is mayHaveCommitted false.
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

// claim sends one claim of an id, and reports whether this sending was the first. The targets of a split inherit the first
// token with the tablet's other outcomes. See Writer.claim.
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
