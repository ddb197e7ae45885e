package follow

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/base/compat"
	"skein/internal/proto/archiveproto"
)

const (
	// idleRecordEvery is the time that a record covers if nothing has changed.
	idleRecordEvery = time.Minute
	// renewEvery is the time between polls during a long fetch. Each renews the cluster's hold on history.
	renewEvery = time.Minute
	// maxFailingHold is how long a round whose reads fail or hang holds history, which fills the workers' disks.
	maxFailingHold = time.Hour
	// stepTarget is how long a round should take while the follower catches up.
	stepTarget = 10 * time.Second
	maxStep    = time.Hour
	// quickRestarts is how many void rounds in a row start again without a pause.
	quickRestarts = 3
)

// errMoved says that the round is void, because the log has another end or the cluster another history.
var errMoved = errors.New("the round does not continue the log")

// advance takes the pipeline as far as it goes without waiting. It reports whether there is more to do at once.
func (f *follower) advance(ctx context.Context) (again bool, err error) {
	if again, err = f.pipeline(ctx); errors.Is(err, errMoved) {
		f.round, f.unsure, f.chain.stale = nil, nil, true
		f.voided++
		return f.voided <= quickRestarts, nil
	}
	f.voided = 0
	if f.round != nil && !errors.As(err, &fatal{}) { // Also after a failure, which a full volume may have caused.
		f.startPruning(ctx)
	}
	return again, err
}

func (f *follower) pipeline(ctx context.Context) (again bool, err error) {
	if f.unsure != nil {
		return true, f.append(ctx, f.unsure)
	}
	if err := f.refreshTail(ctx); err != nil || f.standsBy() {
		return false, err
	}
	if err := f.source.open(ctx); err != nil {
		if f.round != nil {
			f.round.excuseFailures()
		}
		return false, err
	}
	if reason := f.chain.broken(); reason != "" {
		return true, f.startChain(ctx, reason)
	}
	began := time.Now()
	// A round that has failed is completed first, so that it does not grow during an outage.
	if r := f.round; r == nil || r.pending == nil && (!r.changed() || len(r.open) > 0) {
		err = f.poll(ctx)
	} else if r.pending != nil {
		err = f.renew(ctx)
	}
	if err != nil {
		return false, err
	}
	r := f.round
	if err := f.fetch(ctx); err != nil {
		f.failingSince = cmp.Or(f.failingSince, time.Now())
		return false, err
	}
	r.settle()
	f.metrics.rounds.Inc()
	for _, l := range r.open {
		f.logf("table %s needs a new copy: %s", l.table.QualifiedName(), l.cause)
	}
	f.step = nextStep(f.step, !r.current, time.Since(began))
	if len(r.open) == 0 && f.recordIsDue() {
		if err := f.confirm(ctx); err != nil {
			return false, err
		}
		record := r.record(f.chain.tail.Last)
		record.Final, record.Hold = f.goal != 0, f.nextHold()
		if err := f.append(ctx, record); err != nil {
			return false, err
		}
		f.recovered = f.recovered && !r.current
	}
	return !r.current, nil
}

// poll extends the round by the next interval, and plans its reads.
func (f *follower) poll(ctx context.Context) error {
	request := f.request()
	// A table without history is copied once, at the present. The record cannot end before that.
	if f.round == nil || len(f.round.open) == 0 {
		request.Until = request.After + (f.Interval + max(f.step, time.Minute)).Microseconds()
	}
	reply, err := f.ask(ctx, request)
	if err != nil {
		return err
	}
	if f.round == nil {
		f.round = newRound(request.After, reply.Catalog, f.Backup.Exclude)
	}
	f.failingSince, f.outlook = time.Time{}, nil
	f.announce()
	f.round.extend(reply, !reply.More && reply.UpTo != request.Until)
	if f.round.current {
		f.behindSince = time.Time{}
	} else {
		f.behindSince = cmp.Or(f.behindSince, time.Now())
	}
	if f.stopping && f.round.current {
		f.goal = cmp.Or(f.goal, reply.UpTo)
	}
	return nil
}

// renew precedes another attempt at a round's reads. It notices a lost chain, whose reads might fail for ever, and keeps
// one table's trouble from costing the history of all.
func (f *follower) renew(ctx context.Context) error {
	request := f.emptyRequest()
	if time.Since(f.failingSince) > maxFailingHold && f.maintenance.base == 0 {
		request.Hold = -1
	}
	if _, err := f.ask(ctx, request); err != nil {
		f.round.excuseFailures()
		return err
	}
	return f.abandonDropped(ctx, request)
}

// nextStep adapts the interval of a poll to the time that the last one has cost.
func nextStep(step time.Duration, behind bool, took time.Duration) time.Duration {
	if behind && took < stepTarget/2 {
		step *= 2
	} else if !behind || took > stepTarget {
		step /= 2
	}
	return min(max(step, time.Minute), maxStep)
}

// request returns a poll from the round's end on. It holds the history that the round and a base backup still need.
func (f *follower) request() archiveproto.Request {
	end := f.chain.end()
	r := archiveproto.Request{Follower: f.chain.tail.Last.Chain, After: end, Hold: end, WantCatalog: f.round == nil}
	if !f.chain.tail.NeedsBase {
		r.Archived = end
	}
	if !f.chain.standby { // Two followers verify at different times, and would overwrite each other's results.
		r.Verification = f.verdict.result.Load()
	}
	if f.round != nil {
		r.After, r.Hold = f.round.upTo, f.round.quiet
	}
	for _, base := range []int64{f.maintenance.base, f.sharedHold()} {
		if base != 0 {
			r.Hold = min(r.Hold, base)
		}
	}
	return r
}

// emptyRequest returns a poll of no time.
func (f *follower) emptyRequest() archiveproto.Request {
	r := f.request()
	r.Until, r.WantCatalog = r.After, false
	return r
}

func (f *follower) ask(ctx context.Context, request archiveproto.Request) (*archiveproto.Reply, error) {
	reply, err := f.source.poll(ctx, request)
	if err == nil && reply.Lost != "" {
		f.chain.lost = reply.Lost
		return nil, errMoved
	}
	return reply, err
}

// fetch runs the round's reads. It holds their history until no row has moved for maxFailingHold, so a stalled read
// makes no gap, and a hung store does not fill the workers' disks.
func (f *follower) fetch(ctx context.Context) error {
	if f.round.pending == nil {
		return nil
	}
	if err := f.refusePlaintext(ctx); err != nil {
		return err
	}
	rows := &fetcher{source: f.source, store: f.store, record: f.chain.tail.Next}
	if f.source.passes(compat.ArchiveBundles) {
		rows.bundler = &bundler{store: f.store, record: rows.record}
	}
	var renewing sync.WaitGroup
	defer renewing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request, moved := f.emptyRequest(), time.Now()
	if f.maintenance.base == 0 {
		moved = cmp.Or(f.failingSince, moved)
	}
	renewing.Go(func() {
		for seen := int64(0); ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(renewEvery):
			}
			if now := rows.progress.Rows.Load(); now != seen {
				seen, moved = now, time.Now()
			}
			if time.Since(moved) <= maxFailingHold {
				_, _ = f.source.poll(ctx, request) // The reads or the confirmation meet the same failure.
			}
		}
	})
	return rows.all(ctx, f.round.pending, f.Backup.Jobs)
}

// refusePlaintext ends a follower without recipients once another command has encrypted the location.
func (f *follower) refusePlaintext(ctx context.Context) error {
	err := f.store.RefusePlaintext(ctx)
	if errors.Is(err, backupstore.ErrEncrypted) {
		return fatal{err}
	}
	return err
}

func (f *follower) recordIsDue() bool {
	r, idle := f.round, idleRecordEvery
	if r.upTo == r.after && !r.changed() { // It has no positions of sequences, which a base would need.
		return false
	}
	if f.chain.standby { // The other follower's record comes first.
		idle += f.takeOverAfter()
	}
	awaited := f.goal > r.after || !f.chain.standby && (f.recovered || f.baseIsDue())
	return r.changed() || r.current && (awaited || r.upTo-r.after >= idle.Microseconds())
}

// confirm fails if the cluster was reset or recovered since the poll, because the reads may lack rows then. It also
// fails if the store has lost a file, as a folder does whose volume was not mounted for a while.
func (f *follower) confirm(ctx context.Context) error {
	if err := f.refusePlaintext(ctx); err != nil {
		return err
	}
	if err := f.checkSuccessor(ctx); err != nil {
		return err
	}
	if err := findFiles(ctx, f.store, f.round.fetched); err != nil {
		if errors.Is(err, errFileLost) {
			f.round = nil
		}
		return err
	}
	_, err := f.ask(ctx, f.emptyRequest())
	return err
}

// append commits the round's record, and starts the next round.
func (f *follower) append(ctx context.Context, record *archive.Record) error {
	f.unsure = record
	tail, err := f.chain.log.Append(ctx, f.chain.tail, record)
	if errors.Is(err, archive.ErrTaken) {
		return errMoved
	} else if err != nil {
		return err
	}
	f.unsure, f.chain.overruled = nil, f.chain.successor
	if record.Previous != "" && f.chain.tail.Complete != 0 && tail.Complete == 0 {
		f.metrics.gaps.Inc()
		f.Log(vanished)
	}
	f.report(record)
	f.setStandby(false)
	f.setTail(tail)
	if record.Hold != 0 && f.baseIsDue() { // Otherwise other followers would not know of the base.
		f.startBase(ctx)
	}
	f.round = f.round.next()
	return nil
}

func (f *follower) report(record *archive.Record) {
	f.metrics.records.Inc()
	for _, file := range record.Files {
		f.metrics.bytes.Add(float64(file.Bytes))
	}
	for i, gap := range record.Gaps {
		f.metrics.gaps.Inc()
		f.logf("gap from %s to %s: %s", archive.FormatMoment(gap.After), archive.FormatMoment(gap.Before), record.Reasons[i])
	}
	for _, t := range f.round.fetched {
		if t.reason == "" {
			f.metrics.changes.Add(float64(t.rows))
			continue
		}
		f.metrics.copies.Inc()
		f.logf("copied table %s as of %s: %s", t.table.QualifiedName(), archive.FormatMoment(t.upTo), t.reason)
	}
}
