package twophase

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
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
	// Inline, if not nil, has what Segments and Deletes count, in place of an upload.
	Inline *InlineWrite
	// PreparesFirst says that another sending of a named write may commit the transaction on this tablet alone. The other
	// participants would follow that commit if they were prepared, and store the rows a second time.
	PreparesFirst bool
	// Replicas is how many replicas the tablet can rely on. It orders the prepares: see prepareRounds.
	Replicas int

	// The commit sets these if the tablet confirms it. An inline write without a conflict mode may get no Changes.
	Worker  string
	Changes *pb.Changes

	preparedAt uint64 // the clock of the reply to Prepare
}

// InlineWrite is a small write to one tablet, which travels with the request to prepare.
type InlineWrite struct {
	Header *pb.WriteHeader // has the rows to delete
	Rows   []byte          // see flightproto.EncodeRows; nil for none
}

// Commit describes the commit of one transaction whose rows are staged or inline.
//
// # The commit pipeline
//
// The primary is the meta group if the transaction changes the catalog, and otherwise the first participant. The caller
// puts the best replicated one there.
//
//   - Prepare. Each participant checks for conflicts, and durably promises to follow the primary. Validate and
//     BeforeCommit run. The gateway chooses the timestamp, obtains a write permit, and runs CheckReads and Confirm. A
//     single tablet with nothing to validate or confirm gets no Prepare.
//   - Decide. One entry in the primary's log is the commit point. From here on the client's cancellation is ignored.
//   - Commit the secondaries. This only saves them from asking the primary, so a failure is not an error. The leader
//     of an inline write only takes note of the outcome, and replicates it in the background.
//   - Acknowledge, after the commit wait.
//
// If the gateway dies before the commit point, its heartbeats stop and the workers abort the transaction. If it dies
// afterwards, the secondaries get the outcome from the primary's commit record. See the resolver in package worker.
//
// # Invariants
//
//   - No participant is aborted while the outcome is unknown. If the decision gets no definite reply, the error is
//     40003, and the participants resolve the transaction through the primary. An abort could otherwise undo part of a
//     committed transaction.
//   - The commit timestamp is above the clock of every Prepare reply, however far ahead. No participant has therefore served a read that
//     should have seen the commit, and later reads wait for the outcome.
//   - Rows and catalog changes have one timestamp. The meta group puts it above every read of the old catalog.
//   - A commit is acknowledged only if Tables had their names at its timestamp, so no acknowledged row goes to a table
//     that was already dropped or replaced.
//   - The primary keeps its commit record until every secondary has applied the commit.
//   - An inline write is durable before the commit point, because it is in the log entry of its Prepare. It never goes to
//     the successor of a split tablet, which has other keys and row ids.
//   - Heartbeats run until the decision, so that a slow participant does not get the transaction aborted.
type Commit struct {
	ID string
	// What names the transaction in error 40003, as in "3 rows into t".
	What         string
	Snapshot     *cluster.Snapshot // lists the participants' tablets
	Tables       []*catalog.Table  // of those tablets, as the write was bound to them
	Participants []*Participant
	Heartbeats   []*Heartbeat // which the caller has started
	Catalog      []metastore.CatalogChange
	// Since is a timestamp from before the first step that must not run twice. A participant or primary that has
	// evicted outcomes from that time refuses the step, because it may be a repetition. 0 stands for the start of
	// Commit.
	Since uint64
	// Validate, if set, runs when all participants are prepared. BeforeCommit, if set, runs last
	// before the commit point. An error of either prevents the commit.
	Validate, BeforeCommit func(context.Context) error
	// Confirm, if set, runs after both, once the commit timestamp is chosen. Anything that happens after Confirm has
	// succeeded is ordered after the commit. It requires a tablet as the primary.
	Confirm func(context.Context) error
	// CheckReads, if set, runs before Confirm. It gets the commit timestamp, which then ends a microsecond. A tablet
	// commits at exactly that timestamp, and the meta group at or above it.
	CheckReads func(ctx context.Context, timestamp uint64) error

	timestamp uint64 // lower bound of the commit timestamp
	permit    cluster.Permit
	fence     cluster.Fence // of a session with advisory locks, or nil
	envelope  []byte        // of all steps
}

// Commit runs all phases. After an error for which MustAbort holds, the caller aborts the participants.
func (c *Client) Commit(ctx context.Context, t *Commit) (err error) {
	if t.Since == 0 {
		t.Since = c.cluster.Clock.Now()
	}
	t.envelope, err = c.cluster.Signer.SignFor(ctx, t.ID, t.inlineTables())
	if err != nil {
		return err
	}
	t.fence = cluster.FenceOf(ctx)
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
	c.commitSecondaries(ctx, t, d.timestamp)
	ctx, cancel = context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	if d.version != 0 {
		if err := c.cluster.SyncCommitted(ctx, d.version); err != nil {
			return err
		}
	}
	return c.cluster.Lease.Acknowledge(ctx, t.permit, d.timestamp)
}

// ErrAttemptCommitted says that a client has sent a committed attempt again.
var ErrAttemptCommitted = errors.New("this attempt of the write has already committed")

// MustAbort reports whether an error of Commit means that the transaction has definitely not committed.
func MustAbort(err error) bool {
	return err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome && !errors.Is(err, ErrAttemptCommitted)
}

// UnknownOutcome returns error 40003. It does not wrap the cause, whose reason could mark the write as retryable.
func UnknownOutcome(what string, cause error) error {
	return sqlstate.New(sqlstate.UnknownTxnOutcome, "the commit of %s was sent but not answered: %v", what, cause).
		WithHint("Check whether the rows are there before you repeat the statement.")
}

func (t *Commit) primary() catalog.TabletID {
	if len(t.Catalog) > 0 {
		return catalog.MetaGroupID
	}
	return t.Participants[0].Tablet
}

func (t *Commit) prepares() bool {
	return len(t.Participants) > 1 || t.Validate != nil || t.Confirm != nil || t.CheckReads != nil || t.fence != nil ||
		len(t.Catalog) > 0 || t.Participants[0].Inline != nil
}

// inlineTables lists the tables whose rows the steps carry.
func (t *Commit) inlineTables() (data flightproto.Coverage) {
	for _, p := range t.Participants {
		if p.Inline != nil && !slices.Contains(data.Tables, catalog.TableID(p.Inline.Header.GetTableId())) {
			data.Tables = append(data.Tables, catalog.TableID(p.Inline.Header.GetTableId()))
		}
	}
	return data
}

func (t *Commit) request(step pb.TransactRequest_Step, p *Participant) *pb.TransactRequest {
	return &pb.TransactRequest{
		Step: step, TransactionId: t.ID, TabletId: uint64(p.Tablet), Segments: p.Segments, Deletes: p.Deletes, WriteEpoch: p.Epoch, Since: t.Since,
		Authorization: t.envelope,
	}
}

// prepare runs all steps before the commit point.
func (c *Client) prepare(ctx context.Context, t *Commit) (err error) {
	if t.prepares() {
		// Check the lease first. Otherwise the prepared tablets would block readers while the gateway waits for a lost
		// quorum.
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
	t.timestamp = c.cluster.Lease.CommitTimestamp(t.Tables)
	if t.CheckReads != nil {
		t.timestamp = c.cluster.Clock.EndMicrosecond()
	}
	assertAbovePrepares(t)
	t.permit, err = c.cluster.Lease.PermitWrite(ctx, t.Tables...)
	if err != nil {
		return err
	}
	if t.CheckReads != nil && ctx.Err() == nil {
		if err := t.CheckReads(ctx, t.timestamp); err != nil {
			return err
		}
	}
	if t.Confirm != nil && ctx.Err() == nil {
		if err := t.Confirm(ctx); err != nil {
			return err
		}
	}
	if t.fence != nil && ctx.Err() == nil {
		return t.fence.Confirm(ctx)
	}
	return ctx.Err()
}

func (c *Client) prepareTogether(ctx context.Context, t *Commit, participants []*Participant) error {
	// A conflict on any tablet takes precedence over a duplicate key, which it may have caused.
	duplicates := make([]error, len(participants))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var steps []*pb.TransactRequest
	for _, p := range participants {
		request := t.request(pb.TransactRequest_PREPARE, p)
		request.PrimaryTabletId, request.Subtransactions = uint64(t.primary()), p.Subtransactions
		if p.Inline != nil {
			request.Write, request.Rows = p.Inline.Header, p.Inline.Rows
		}
		steps = append(steps, request)
	}
	err := c.Steps(ctx, t.Snapshot, steps, func(i int, r Reply) error {
		participants[i].preparedAt = r.Response.GetClock()
		switch p, err := participants[i], r.Err; {
		case sqlstate.CodeOf(err) == sqlstate.UniqueViolation:
			duplicates[i] = err
		case err != nil:
			cancel(err)
		case r.Response.GetOutcome() == pb.TransactResponse_COMMITTED:
			cancel(ErrAttemptCommitted)
		case r.Response.GetOutcome() != pb.TransactResponse_PREPARED:
			cancel(sqlstate.New(sqlstate.SerializationFailure, "the write was aborted on tablet %d before it was prepared", p.Tablet).
				WithHint("Retry the statement."))
		default:
			if err := c.cluster.Clock.Follow(p.preparedAt); err != nil {
				cancel(err)
			}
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

// decideOnTablet writes the commit point to the log of the primary tablet.
func (c *Client) decideOnTablet(ctx context.Context, t *Commit) (decision, error) {
	primary := t.Participants[0]
	request := t.request(pb.TransactRequest_COMMIT, primary)
	for _, p := range t.Participants[1:] {
		request.Participants = append(request.Participants, uint64(p.Tablet))
	}
	request.CommitTimestamp = t.timestamp
	if !t.prepares() {
		request.Subtransactions = primary.Subtransactions
	}
	resp, worker, err := c.Step(ctx, t.Snapshot, request)
	switch {
	case err != nil && (retry.IsAmbiguous(err) || ctx.Err() != nil):
		return decision{}, UnknownOutcome(t.What, err)
	case err != nil:
		return decision{}, err
	case resp.GetOutcome() != pb.TransactResponse_COMMITTED:
		return decision{}, sqlstate.New(sqlstate.SerializationFailure, "the write was aborted before it could commit").WithHint("Retry the statement.")
	}
	primary.Worker, primary.Changes = worker, resp.GetChanges()
	return decision{timestamp: resp.GetCommitTimestamp()}, nil
}

// decideInMetaGroup writes the commit point to the log of the meta group.
func (c *Client) decideInMetaGroup(ctx context.Context, t *Commit) (decision, error) {
	changes, packed, err := metastore.PackChanges(t.Catalog)
	if err != nil {
		return decision{}, err
	}
	request := metastore.CommitTransaction{RequestID: t.ID, Changes: changes, Packed: packed}
	if len(t.Participants) > 0 {
		request.Timestamp, request.Since = t.timestamp, t.Since
	}
	// The commit timestamp will be above every closed timestamp, so the permit cannot cover it. The meta group checks
	// the table names instead.
	request.Written, t.permit = t.permit.Names(), cluster.Permit{}
	for _, p := range t.Participants {
		request.Participants = append(request.Participants, p.Tablet)
	}
	reply, err := c.cluster.Decide(ctx, request, "the transaction was committed")
	return decision{reply.Timestamp, reply.Version}, err
}

// commitSecondaries sends Commit to the participants other than the primary. It runs before the client is acknowledged,
// so that no later statement finds the transaction undecided. An unreachable participant asks the primary later, so a failure is only
// logged.
func (c *Client) commitSecondaries(ctx context.Context, t *Commit, timestamp uint64) {
	others := slices.DeleteFunc(slices.Clone(t.Participants), func(p *Participant) bool { return p.Tablet == t.primary() })
	var steps []*pb.TransactRequest
	for _, p := range others {
		request := t.request(pb.TransactRequest_COMMIT, p)
		// With a conflict mode, the statement needs the row counts of the applied commit.
		request.CommitTimestamp, request.Async = timestamp, p.Inline != nil && p.Inline.Header.GetOnConflict() == pb.WriteHeader_ERROR && len(t.Catalog) == 0
		steps = append(steps, request)
	}
	c.notifyAll(ctx, t.Snapshot, steps, retry.DecisionTimeout, func(i int, r Reply) {
		p := others[i]
		assertFollowed(t, p, timestamp, r)
		if r.Err != nil {
			c.log.Warn("a commit did not reach a participant, which will ask the primary", "txn", t.ID, "tablet", p.Tablet, "err", r.Err)
		}
		p.Worker, p.Changes = r.Worker, r.Response.GetChanges()
	})
}
