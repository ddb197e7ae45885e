package consume

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// maxRetried bounds the rejects that a retry holds in memory.
const maxRetried = 100_000

// retried is a reject that gets another try.
type retried struct {
	sink.Listed
	// The history of an upsert sets the other fields.
	inTopic   bool
	keys      []records.KeyHash
	malformed *sqlstate.Error // why it has no keys
}

// byPartition divides rejects that are in the order of their ids.
func byPartition(rejects []*retried) (groups [][]*retried) {
	for from, to := 0, 0; from < len(rejects); from = to {
		for to < len(rejects) && rejects[to].ID.Partition == rejects[from].ID.Partition {
			to++
		}
		groups = append(groups, rejects[from:to])
	}
	return groups
}

// retryCounts count the removed rejects.
type retryCounts struct{ stored, superseded, replayed int }

func (c *retryCounts) add(o retryCounts) {
	c.stored, c.superseded, c.replayed = c.stored+o.stored, c.superseded+o.superseded, c.replayed+o.replayed
}

// retrier applies each reject of a topic once more. The transaction that stores a record also removes its reject, so the
// rejects are the only state, and any run may be killed or repeated.
type retrier struct {
	consumer *consumer
	// done is the last reject whose outcome is committed.
	done   sink.RejectID
	counts retryCounts
}

// RetryRejects applies the topic's rejects to the table, and reports what became of them.
func RetryRejects(ctx context.Context, o Options) error {
	o.Records.Keyed = true
	c, err := newConsumer(o)
	if err != nil {
		return err
	}
	defer c.close()
	r := &retrier{consumer: c, done: sink.BeforeRejects}
	for failingSince, stale := time.Now(), 0; ; {
		before := r.done
		err := r.attempt(ctx)
		if c.metrics.progressed.Swap(false) || r.done != before {
			failingSince, stale = time.Now(), 0
		}
		c.size.failed(err)
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case errors.Is(err, sink.ErrStale) && stale < quietRestarts:
			stale++
			continue
		case !transient(err) || time.Since(failingSince) >= c.Retry:
			return err
		}
		c.logf("trying again: %v", err)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(minPause+time.Since(failingSince), maxPause)):
		}
	}
}

func (r *retrier) attempt(ctx context.Context) error {
	c := r.consumer
	session, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	if err := session.CheckMode(ctx); err != nil {
		return err
	}
	state, err := c.inspector.State(ctx)
	if err != nil {
		return err
	}
	a, err := newApplier(ctx, c, session, state)
	if err != nil {
		return err
	}
	if err := session.RequireRejects(ctx); err != nil {
		return err
	}
	a.badFields = map[string]bool{}
	for more := true; more; {
		limits := c.size.limits(a.writer.Table().Schema.NumFields())
		limits.Records = min(limits.Records, maxRetried)
		var page []sink.Listed
		if page, more, err = session.RejectsAfter(ctx, r.done, limits); err != nil {
			return err
		}
		if err := r.retryPage(ctx, a, page); err != nil {
			return err
		}
	}
	remaining, err := session.CountRejects(ctx)
	if err == nil {
		c.logf("rejects: %d stored, %d superseded by later records, %d already stored by a replay, %d left in %s",
			r.counts.stored, r.counts.superseded, r.counts.replayed, remaining, session.RejectsName())
	}
	return err
}

func (r *retrier) retryPage(ctx context.Context, a *applier, page []sink.Listed) (err error) {
	var rejects []*retried
	for _, listed := range page {
		if _, exists := a.writer.Resumed(listed.ID.Partition); exists { // Otherwise it is of an earlier topic of that name.
			rejects = append(rejects, &retried{Listed: listed})
		}
	}
	var h *history
	if len(rejects) > 0 && a.consumer.Records.MovesRows() {
		if h, err = newHistory(ctx, a, rejects); err != nil {
			return err
		}
	}
	for _, own := range byPartition(rejects) {
		for s := newSearch(len(own)); !s.finished(); {
			t := &retryTransaction{applier: a, history: h, rejects: own}
			if committed, err := t.run(ctx, s); err != nil {
				return err
			} else if committed {
				r.done = own[s.done-1].ID
				r.counts.add(t.counts)
			}
		}
	}
	if len(page) > 0 {
		r.done = page[len(page)-1].ID
	}
	return nil
}

// retryTransaction settles the next rejects of one partition.
type retryTransaction struct {
	applier *applier
	history *history // nil if records are appended
	rejects []*retried

	// position is the partition's stored offset, and listed the result of RejectsBetween. Both are read under the lock.
	position topic.Position
	listed   map[sink.RejectID]bool

	retryOutcome
	accepted []part
	// change is what a reject asks of the table's columns, or nil.
	change *records.Change
}

// retryOutcome is what becomes of some rejects.
type retryOutcome struct {
	removed  []sink.RejectID
	failures []sink.Failure
	counts   retryCounts
}

// run reports false if it has only found which rejects need new columns.
func (t *retryTransaction) run(ctx context.Context, s *search) (committed bool, _ error) {
	a, start := t.applier, *s
	if err := t.begin(ctx, t.rejects[s.done:]); err != nil {
		return false, err
	}
	if err := t.settle(ctx, s); err != nil {
		return false, err
	}
	if t.change != nil {
		if err := a.writer.Rollback(ctx); err != nil {
			return false, err
		}
		return false, a.makeChange(ctx, t.change)
	}
	if columns, stop := a.newColumns(t.accepted, nil); len(columns) > 0 || stop > 0 {
		if err := a.writer.Rollback(ctx); err != nil {
			return false, err
		}
		// Later records may lie between the rejects, so stop is only an estimate.
		end := max(min(stop, s.done-1), start.done+1)
		*s = start
		if len(columns) > 0 {
			return false, a.addColumns(ctx, columns, new(records.Batch))
		}
		s.end = end
		return false, nil
	}
	s.end = s.total
	if err := a.writer.CommitRetry(ctx, t.removed, t.failures); err != nil {
		return false, err
	}
	for _, rows := range t.accepted {
		a.notify(rows.Notices)
		a.report(rows.Batch)
	}
	return true, nil
}

func (t *retryTransaction) begin(ctx context.Context, rejects []*retried) error {
	a, first, last := t.applier, rejects[0].ID, rejects[len(rejects)-1].ID
	if err := a.writer.BeginRetry(ctx, t.history != nil); err != nil {
		return err
	}
	stored, err := a.writer.Positions(ctx)
	if err != nil {
		return err
	}
	t.position = stored[first.Partition]
	t.listed, err = a.session.RejectsBetween(ctx, first.Partition, first.Offset, last.Offset)
	if err != nil || t.history == nil {
		return err
	}
	return t.history.update(ctx, stored)
}

// settle is applier.settle for rejects.
func (t *retryTransaction) settle(ctx context.Context, s *search) error {
	for began, tries := time.Now(), 0; s.done < s.end && time.Since(began) < searchTime; tries++ {
		from, to := s.next()
		rows, outcome, refusal, err := t.try(ctx, t.rejects[from:to])
		switch {
		case err != nil || t.change != nil:
			return err
		case refusal == nil:
			s.accepted()
			t.accepted = append(t.accepted, part{rows, from})
			t.removed, t.failures = append(t.removed, outcome.removed...), append(t.failures, outcome.failures...)
			t.counts.add(outcome.counts)
		case refusal.Code == sqlstate.ProgramLimitExceeded && tries > 0: // The limit may be the transaction's.
			return nil
		case s.refused():
			t.failures = append(t.failures, sink.Failure{ID: t.rejects[from].ID, Err: refusal})
		}
	}
	return nil
}

// try applies all of some rejects that are due and decode, or none.
func (t *retryTransaction) try(ctx context.Context, rejects []*retried) (_ *records.Batch, o retryOutcome, refusal *sqlstate.Error, _ error) {
	a := t.applier
	var keys []records.KeyHash
	for _, r := range rejects {
		keys = append(keys, r.keys...)
	}
	versions, err := a.writer.Versions(ctx, keys)
	if err != nil {
		return nil, o, nil, err
	}
	due, changes := t.choose(rejects, versions, &o)
	all, ids := recordsOf(due, changes)
	rows, err := t.plan(ctx, all, changes)
	if err != nil || t.change != nil {
		return nil, o, nil, err
	}
	failed := map[sink.RejectID]bool{}
	for _, reject := range rows.Rejects {
		if t.history != nil { // The history has decoded each record, so its version or the schema registry is the cause.
			return nil, o, reject.Err, nil
		}
		failed[ids[reject.Record]] = true
		o.failures = append(o.failures, sink.Failure{ID: ids[reject.Record], Err: reject.Err})
	}
	outdated := map[int64]bool{}
	for i := 0; i < len(rows.Skipped) && rows.Outdated > 0; i++ {
		outdated[all[rows.Skipped[i]].Offset] = true
	}
	for _, r := range due {
		switch {
		case failed[r.ID]:
			continue
		case outdated[r.ID.Offset]:
			o.counts.superseded++
		default:
			o.counts.stored++
		}
		o.removed = append(o.removed, r.ID)
	}
	slices.SortFunc(o.removed, func(x, y sink.RejectID) int { return cmp.Compare(x.Offset, y.Offset) })
	refusal, err = a.writer.Apply(ctx, all, rows)
	return rows, o, refusal, err
}

// plan returns the steps of some records. It sets change if one of them first needs other columns.
func (t *retryTransaction) plan(ctx context.Context, all []records.Record, changes []*change) (*records.Batch, error) {
	a := t.applier
	rows, err := a.decoder.Decode(ctx, all)
	if err != nil {
		return nil, err
	}
	t.change, err = a.decoder.NextChange(ctx, all, rows.Changes)
	if err != nil {
		return nil, err
	}
	if t.history != nil {
		keepOnly(rows, all, changes)
	}
	return rows, a.writer.Plan(ctx, rows)
}

// choose returns the rejects to apply, with their changes if they are upserts. It gives the others their outcome.
func (t *retryTransaction) choose(rejects []*retried, versions map[records.KeyHash]records.KeyVersion, o *retryOutcome) (due []*retried, changes []*change) {
	for _, r := range rejects {
		waiting, listed := t.listed[r.ID]
		switch {
		case !listed:
		case r.ID.Offset >= t.position.Offset: // The offsets were moved back, so a consumer will apply the record.
		case !waiting:
			o.removed = append(o.removed, r.ID)
			o.counts.replayed++
		case t.history == nil:
			due = append(due, r)
		case r.malformed != nil:
			o.failures = append(o.failures, sink.Failure{ID: r.ID, Err: r.malformed})
		default:
			own, err := t.history.changesFor(r, versions)
			switch {
			case err != nil:
				o.failures = append(o.failures, sink.Failure{ID: r.ID, Err: err})
			case len(own) == 0:
				o.removed = append(o.removed, r.ID)
				o.counts.superseded++
			default:
				due, changes = append(due, r), append(changes, own...)
			}
		}
	}
	return due, changes
}

// recordsOf returns the records of changes in their order. Without changes, it returns those of rejects, with their ids.
func recordsOf(rejects []*retried, changes []*change) (all []records.Record, ids []sink.RejectID) {
	if changes == nil {
		for _, r := range rejects {
			all, ids = append(all, r.Record), append(ids, r.ID)
		}
		return all, ids
	}
	for _, c := range changes {
		all = append(all, c.record)
	}
	slices.SortFunc(all, func(x, y records.Record) int { return cmp.Compare(x.Offset, y.Offset) })
	return slices.CompactFunc(all, func(x, y records.Record) bool { return x.Offset == y.Offset }), nil
}
