package tablewrite

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// transaction manages a write's state on its tablets: it begins the write, keeps it alive and aborts it.
//
// Invariant: a tablet that has answered a Begin has a part that is marked as begun.
type transaction struct {
	cfg       *Config
	layout    *layout
	id        string
	named     *IdempotencyKey     // nil unless the client may repeat the write
	abortedID string              // the id of a named write that is known to have aborted
	claimedID string              // the id that no other sending of a named write can use: see Writer.claim
	claimAt   catalog.TabletID    // records the claims
	token     uint64              // marks the claims of this sending
	resent    bool                // a claim has shown that there is another sending
	heartbeat *twophase.Heartbeat // while something is staged
	renewed   time.Time           // when renew last ran
}

func (t *transaction) startHeartbeat(ctx context.Context) {
	t.heartbeat.Start(ctx, t.id, t.layout.table.ID)
}

// abortParts aborts the transaction on some tablets, in the background.
func (t *transaction) abortParts(parts []*writePart) {
	if len(parts) == 0 {
		return
	}
	snap, staged := t.layout.snap, t.staged(parts)
	if t.mayHaveCommitted() {
		t.cfg.Background.Go(func() { t.cfg.Commits.End(snap, staged) })
		return
	}
	t.cfg.Background.Go(func() { t.cfg.Commits.Abort(snap, staged) })
}

// mayHaveCommitted reports whether the client may have sent and committed the same attempt before. An abort of a prepared
// secondary would then lose its rows.
func (t *transaction) mayHaveCommitted() bool { return t.named != nil && t.abortedID != t.id }

// settle finds the outcome of a named write that has failed, and returns the error to report.
func (t *transaction) settle(what string, failure error) error {
	return t.settleID(t.id, what, failure)
}

// settleID ends one id of a named write on all tablets. It returns errAttemptCommitted if the id has committed. If it has
// aborted, settleID sets abortedID and returns failure. If the outcome stays unknown, a failure of 40001 becomes 40003.
func (t *transaction) settleID(id, what string, failure error) error {
	switch asked, outcomes := t.endEverywhere(id); {
	case slices.Contains(outcomes, pb.TransactResponse_COMMITTED):
		return errAttemptCommitted
	case !slices.Contains(outcomes, pb.TransactResponse_OUTCOME_UNSPECIFIED) || id == t.id && t.endedOnItsParts(asked, outcomes):
		t.abortedID = id
	case sqlstate.CodeOf(failure) == sqlstate.SerializationFailure: // The client would store the rows under a new write id.
		return twophase.UnknownOutcome(what, failure)
	}
	return failure
}

// endEverywhere ends a transaction on all tablets, because another sending may have other participants. It starts over if a
// tablet is split meanwhile, because that step reaches only the first successor.
func (t *transaction) endEverywhere(id string) (asked []twophase.Staged, outcomes []pb.TransactResponse_Outcome) {
	for !slices.Contains(outcomes, pb.TransactResponse_COMMITTED) {
		snap := t.cfg.Cluster.Current()
		var all []twophase.Staged
		for i := range t.layout.table.Tablets {
			for _, tablet := range snap.Meta.Follow(t.layout.table.Tablets[i].ID) {
				all = append(all, twophase.Staged{Txn: id, Tablet: tablet})
			}
		}
		if all = slices.Compact(all); slices.Equal(all, asked) {
			break
		}
		asked, outcomes = all, t.cfg.Commits.End(snap, all)
	}
	return asked, outcomes
}

// endedOnItsParts reports whether the tablets of the write's own rows show its abort, so that the others need not answer.
// With claims, any other user of the id has the same tablets. Without, a prepared tablet may have a primary among the others.
func (t *transaction) endedOnItsParts(asked []twophase.Staged, outcomes []pb.TransactResponse_Outcome) bool {
	meta, own := t.cfg.Cluster.Current().Meta, []pb.TransactResponse_Outcome(nil)
	for _, p := range t.layout.partsWith(func(*writePart) bool { return true }) {
		for _, tablet := range meta.Follow(p.tablet) {
			at := slices.IndexFunc(asked, func(s twophase.Staged) bool { return s.Tablet == tablet })
			if at < 0 || outcomes[at] == pb.TransactResponse_OUTCOME_UNSPECIFIED {
				return false
			}
			own = append(own, outcomes[at])
		}
	}
	foreignPrimary := slices.Contains(own, pb.TransactResponse_PREPARED) && !t.layout.snap.Meta.Compatibility.Open(compat.ClaimedWrites)
	return !t.resent && !foreignPrimary && !t.mayBeSkipped() && slices.Contains(own, pb.TransactResponse_ABORTED)
}

// mayBeSkipped reports whether another sending may have ended the transaction on the write's tablet in order to use
// another. See Writer.excludeSkipped.
func (t *transaction) mayBeSkipped() bool {
	table := t.layout.table
	if !table.Keyless() || t.claimedID != "" {
		return false
	}
	for i, p := range t.layout.parts {
		if p != nil && table.Tablets[i].Added != 0 {
			return true
		}
	}
	return false
}

func (t *transaction) staged(parts []*writePart) []twophase.Staged {
	staged := make([]twophase.Staged, len(parts))
	for i, p := range parts {
		staged[i] = twophase.Staged{Txn: t.id, Tablet: p.tablet}
	}
	return staged
}

// begin sends Begin to the tablets of parts.
func (t *transaction) begin(ctx context.Context, parts []*writePart) error {
	steps := make([]*pb.TransactRequest, len(parts))
	for i, p := range parts {
		steps[i] = &pb.TransactRequest{Step: pb.TransactRequest_BEGIN, TransactionId: t.id, TabletId: uint64(p.tablet)}
	}
	return t.cfg.Commits.Steps(ctx, t.layout.snap, steps, func(i int, r twophase.Reply) error {
		if t.named != nil && r.Response.GetOutcome() == pb.TransactResponse_COMMITTED {
			return errAttemptCommitted
		}
		if r.Err == nil {
			parts[i].begun = true
		}
		return r.Err
	})
}

// renewEvery is well below the time after which a worker drops a transaction
// that has staged nothing on a tablet.
const renewEvery = time.Minute

// renew repeats Begin on all participants while rows arrive. A tablet may get
// no rows for a long time while the others are filled.
func (t *transaction) renew(ctx context.Context) error {
	if time.Since(t.renewed) < renewEvery {
		return nil
	}
	t.renewed, t.layout.snap = time.Now(), t.cfg.Cluster.Current()
	return t.begin(ctx, t.layout.partsWith(func(p *writePart) bool { return p.begun }))
}

// keepRenewing repeats Begin on all parts until stop is called, which reports whether a
// Begin was sent. A failure is left for the commit to find.
func (t *transaction) keepRenewing(ctx context.Context) (stop func() bool) {
	ctx, cancel := context.WithCancel(ctx)
	var task sync.WaitGroup
	renewed := false
	task.Go(func() {
		for retry.Sleep(ctx, renewEvery); ctx.Err() == nil; retry.Sleep(ctx, renewEvery) {
			renewed = true
			if err := t.renew(ctx); err != nil && ctx.Err() == nil {
				t.cfg.Logger.Info("renewing a transaction failed", "txn", t.id, "err", err)
			}
		}
	})
	return func() bool {
		cancel()
		task.Wait()
		return renewed
	}
}

// sign returns the envelope that lets workers take the writer's rows.
func (t *transaction) sign(ctx context.Context) ([]byte, error) {
	return t.cfg.Cluster.Signer.SignFor(ctx, t.id, flightproto.Coverage{Tables: []catalog.TableID{t.layout.table.ID}})
}
