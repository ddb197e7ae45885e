package twophase

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/base/parallel"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Participant is what a transaction has staged on one tablet.
type Participant struct {
	Tablet          catalog.TabletID
	Segments        uint32 // including those of Subtransactions
	Deletes         uint32 // lists of rows to delete
	Epoch           uint64 // the table's write epoch
	Subtransactions []*pb.Subtransaction

	// The commit sets these if the tablet confirms it.
	Worker  string
	Changes *pb.Changes
}

// Commit is the commit of one transaction. It has three phases:
//
//  1. Prepare: each participant checks its keys and promises to commit.
//  2. Decide: one log entry of the primary is the commit point.
//  3. Announce: the other participants commit.
//
// The primary is the meta group if the transaction changes the catalog, and otherwise the first
// participant. A single tablet with nothing to validate skips the first phase.
//
// Invariants:
//   - The commit timestamp is above the clock of every reply in the first phase.
//   - Rows and changes of the catalog have one timestamp. The meta group puts it above every read of the old catalog.
//   - A commit is acknowledged only if Tables had their names at its timestamp.
//   - No participant is aborted while the outcome is unknown. It asks the primary instead.
//   - The primary keeps a commit record until every other participant has applied the commit.
//   - Heartbeats stop between the second phase and the third.
type Commit struct {
	ID string
	// What names the transaction in error 40003, as in "3 rows into t".
	What         string
	Snapshot     *cluster.Snapshot // lists the participants' tablets
	Tables       []*catalog.Table  // of those tablets, as the write was bound to them
	Participants []*Participant
	Heartbeats   []*Heartbeat // which the caller has started
	Catalog      []metastore.CatalogChange
	// Since is a timestamp from before the first step that must not run twice. A participant or
	// primary that has evicted outcomes of that time does not guess. 0 stands for the start of Commit.
	Since uint64
	// Validate, if set, runs when all participants are prepared. BeforeCommit, if set, runs last
	// before the commit point. An error of either prevents the commit.
	Validate, BeforeCommit func(context.Context) error
	// Confirm, if set, runs after those, once the commit timestamp is chosen. Whatever happens after
	// it has succeeded is later than the commit. It needs a tablet as the primary.
	Confirm func(context.Context) error

	timestamp uint64 // the least commit timestamp
	permit    cluster.Permit
}

// Commit runs all phases. After an error for which MustAbort holds, the caller aborts the participants.
func (c *Client) Commit(ctx context.Context, t *Commit) (err error) {
	if t.Since == 0 {
		t.Since = c.cluster.Clock.Now()
	}
	if err := c.prepare(ctx, t); err != nil {
		return retry.Cause(ctx, err)
	}
	// A cancellation must not hide the outcome.
	ctx = context.WithoutCancel(ctx)
	deciding, cancel := context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	decide := c.decideOnTablet
	if t.primary() == catalog.MetaGroupID {
		decide = c.decideInMetaGroup
	}
	if t.primary() == catalog.MetaGroupID && len(t.Participants) > 0 {
		end := c.cluster.Lease.BeginCatalogCommit()
		defer func() {
			if err == nil || MustAbort(err) {
				end()
			}
		}()
	}
	d, err := decide(deciding, t)
	if err != nil {
		return err
	}
	c.cluster.Clock.Observe(d.timestamp)
	for _, h := range t.Heartbeats {
		h.Stop()
	}
	c.announce(ctx, t, d.timestamp)
	ctx, cancel = context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	if d.version != 0 {
		if err := c.cluster.SyncCommitted(ctx, d.version); err != nil {
			return err
		}
	}
	return c.cluster.Lease.Acknowledge(ctx, t.permit, d.timestamp)
}

// MustAbort reports whether an error of Commit says that the transaction has not committed.
func MustAbort(err error) bool {
	return err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome
}

// UnknownOutcome returns error 40003. It omits the reason of the cause, which could say that the
// write may be tried again.
func UnknownOutcome(what string, cause error) error {
	return sqlstate.New(sqlstate.UnknownTxnOutcome, "the commit of %s was sent but not answered: %v", what, cause).
		WithHint("check whether the rows are there before you repeat the statement")
}

func (t *Commit) primary() catalog.TabletID {
	if len(t.Catalog) > 0 {
		return catalog.MetaGroupID
	}
	return t.Participants[0].Tablet
}

func (t *Commit) prepares() bool {
	return len(t.Participants) > 1 || t.Validate != nil || t.Confirm != nil || len(t.Catalog) > 0
}

func (t *Commit) request(step pb.TransactRequest_Step, p *Participant) *pb.TransactRequest {
	return &pb.TransactRequest{
		Step: step, TransactionId: t.ID, TabletId: uint64(p.Tablet), Segments: p.Segments, Deletes: p.Deletes, WriteEpoch: p.Epoch, Since: t.Since,
	}
}

// prepare is the first phase.
func (c *Client) prepare(ctx context.Context, t *Commit) (err error) {
	if t.prepares() {
		// Readers would wait for prepared tablets while the gateway waits for a lost quorum.
		if _, err := c.cluster.Lease.PermitWrite(ctx, t.Tables...); err != nil {
			return err
		}
		if err := c.prepareTablets(ctx, t); err != nil {
			return err
		}
	}
	for _, check := range []func(context.Context) error{t.Validate, t.BeforeCommit} {
		if check != nil && ctx.Err() == nil {
			if err := check(ctx); err != nil {
				return err
			}
		}
	}
	t.timestamp = c.cluster.Clock.Now()
	if t.permit, err = c.cluster.Lease.PermitWrite(ctx, t.Tables...); err != nil {
		return err
	}
	if t.Confirm != nil && ctx.Err() == nil {
		if err := t.Confirm(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (c *Client) prepareTablets(ctx context.Context, t *Commit) error {
	// A conflict on any tablet takes precedence over a duplicate key, which it may have caused.
	duplicates := make([]error, len(t.Participants))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := parallel.Each(len(t.Participants), Parallelism, func(i int) error {
		p := t.Participants[i]
		request := t.request(pb.TransactRequest_PREPARE, p)
		request.PrimaryTabletId, request.Subtransactions = uint64(t.primary()), p.Subtransactions
		resp, _, err := c.Step(ctx, t.Snapshot, request)
		switch {
		case sqlstate.CodeOf(err) == sqlstate.UniqueViolation:
			duplicates[i] = err
		case err != nil:
			cancel(err)
		case resp.GetOutcome() != pb.TransactResponse_PREPARED:
			cancel(sqlstate.New(sqlstate.SerializationFailure, "the write was aborted on tablet %d before it was prepared", p.Tablet).
				WithHint("retry the statement"))
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return err
	}
	return cmp.Or(duplicates...)
}

// decision is what the primary has recorded.
type decision struct {
	timestamp uint64
	version   uint64 // of the metadata, if the catalog has changed
}

// decideOnTablet is the second phase if a tablet is the primary.
func (c *Client) decideOnTablet(ctx context.Context, t *Commit) (decision, error) {
	primary := t.Participants[0]
	request := t.request(pb.TransactRequest_COMMIT, primary)
	for _, p := range t.Participants[1:] {
		request.Participants = append(request.Participants, uint64(p.Tablet))
	}
	if request.CommitTimestamp = t.timestamp; !t.prepares() {
		request.Subtransactions = primary.Subtransactions
	}
	resp, worker, err := c.Step(ctx, t.Snapshot, request)
	switch {
	case err != nil && (retry.IsAmbiguous(err) || ctx.Err() != nil):
		return decision{}, UnknownOutcome(t.What, err)
	case err != nil:
		return decision{}, err
	case resp.GetOutcome() != pb.TransactResponse_COMMITTED:
		return decision{}, sqlstate.New(sqlstate.SerializationFailure, "the write was aborted before it could commit").WithHint("retry the statement")
	}
	primary.Worker, primary.Changes = worker, resp.GetChanges()
	return decision{timestamp: resp.GetCommitTimestamp()}, nil
}

// decideInMetaGroup is the second phase if the meta group is the primary.
func (c *Client) decideInMetaGroup(ctx context.Context, t *Commit) (decision, error) {
	request := metastore.CommitTransaction{RequestID: t.ID, Changes: t.Catalog}
	if len(t.Participants) > 0 {
		request.Timestamp, request.Since = t.timestamp, t.Since
	}
	// The commit lies above every closed timestamp, and so beyond the permit. The meta group checks the names in its place.
	request.Written, t.permit = t.permit.Names(), cluster.Permit{}
	for _, p := range t.Participants {
		request.Participants = append(request.Participants, p.Tablet)
	}
	reply, err := c.cluster.Decide(ctx, request, "the transaction was committed")
	return decision{reply.Timestamp, reply.Version}, err
}

// announce is the third phase. It runs before the client is told, so that the next read need not
// wait. A participant that it does not reach asks the primary, so that is no error.
func (c *Client) announce(ctx context.Context, t *Commit, timestamp uint64) {
	others := slices.DeleteFunc(slices.Clone(t.Participants), func(p *Participant) bool { return p.Tablet == t.primary() })
	tellAll(ctx, len(others), retry.DecisionTimeout, func(ctx context.Context, i int) bool {
		p := others[i]
		request := t.request(pb.TransactRequest_COMMIT, p)
		request.CommitTimestamp = timestamp
		resp, worker, err := c.Step(ctx, t.Snapshot, request)
		if err != nil {
			c.log.Warn("a participant did not hear of a commit and will ask for it", "txn", t.ID, "tablet", p.Tablet, "err", err)
		}
		p.Worker, p.Changes = worker, resp.GetChanges()
		return err == nil
	})
}
