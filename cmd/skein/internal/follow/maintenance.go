package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/internal/cli/client"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

const (
	// pruneEvery is the longest time between two prunings. Each also surveys the log for lost files.
	pruneEvery = time.Hour
	// minPruningPause is the pause after a first failure.
	minPruningPause = 5 * time.Second
	// maxBasePause bounds the pause after a failed base backup, which doubles from a second.
	maxBasePause = 10 * time.Minute
	// maxSharedHold is the age at which a hold gives way to that of a new base backup. Otherwise a follower that is killed
	// in each base would hold history for ever.
	maxSharedHold = 24 * time.Hour
)

// maintenance runs one base backup or pruning at a time beside the rounds. The location says when a base is due, and
// each start prunes, so restarts postpone neither.
type maintenance struct {
	done  chan outcome // nil while nothing runs
	stop  context.CancelFunc
	base  int64 // the moment of the running base backup, or 0
	ended int64 // that of the last one that has completed or failed, or 0

	nextBase, nextPruning   time.Time
	basePause, pruningPause time.Duration
	// owesPruning keeps frequent bases from starving the pruning.
	owesPruning bool
}

// outcome is the result of a base backup or a pruning.
type outcome struct {
	manifest string
	// suspect says that the log has damage or lacks a base.
	suspect bool
	err     error
}

func (m *maintenance) start(ctx context.Context, job func(context.Context) outcome) {
	done := make(chan outcome, 1)
	m.done = done
	ctx, m.stop = context.WithCancel(ctx)
	go func() { done <- job(ctx) }()
}

// cancel ends what runs, and waits for it.
func (m *maintenance) cancel() {
	if m.done != nil {
		m.stop()
		<-m.done
		m.done, m.base = nil, 0
	}
}

func (f *follower) mayMaintain() bool {
	return f.maintenance.done == nil && !f.stopping
}

// baseIsDue reports whether a base backup should start at the round's end, if this follower writes its record.
func (f *follower) baseIsDue() bool {
	m, tail := &f.maintenance, f.chain.tail
	if !f.round.current && time.Since(f.behindSince) < maxBasePause { // A base at the present is worth more.
		return false
	}
	needed := tail.NeedsBase || f.NewBase || f.sharedHold() != 0 || f.verdict.needsBaseAfter(tail.Base)
	regular := !m.owesPruning && f.round.upTo-tail.Base.Moment >= f.BaseEvery.Microseconds()
	return f.mayMaintain() && !f.chain.stale && !time.Now().Before(m.nextBase) && (needed || regular)
}

// sharedHold returns the moment of a base backup that some follower may be taking, or 0. The cluster keeps only the hold
// of a chain's last poll, so all must ask for it. It ends with any base at or after it. Its follower may be dead, so
// whoever writes the log takes such a base.
func (f *follower) sharedHold() int64 {
	if tail := f.chain.tail; tail.Last.Hold > max(tail.Base.Moment, f.maintenance.ended) {
		return tail.Last.Hold
	}
	return 0
}

// nextHold returns the hold for the round's record.
func (f *follower) nextHold() int64 {
	hold := f.sharedHold()
	if f.baseIsDue() && (hold == 0 || f.round.upTo-hold > maxSharedHold.Microseconds()) {
		return f.round.upTo
	}
	return hold
}

// startBase takes a base backup at the end of the round, whose record is the last in the log.
func (f *follower) startBase(ctx context.Context) {
	o, c := f.Backup, f.round.baseCatalog()
	place := backup.Chain{ID: f.chain.tail.Last.Chain, Moment: f.round.upTo, NextRecord: f.chain.tail.Next}
	o.CheckAll = o.CheckAll || f.NewBase || f.verdict.hasDamage() // The base must not reuse a damaged file.
	f.maintenance.base = place.Moment
	f.maintenance.start(ctx, func(ctx context.Context) (result outcome) {
		o.Dial = func() (*client.Client, error) { return f.source.connect(ctx) }
		o.Confirm = func(ctx context.Context, c *client.Client) error { return f.confirmBase(ctx, c, place) }
		result.manifest, result.err = f.source.calls.takeBase(ctx, o, c, place)
		return result
	})
}

// confirmBase fails if the chain has ended, because a cluster that was reset or recovered may have given other rows.
func (f *follower) confirmBase(ctx context.Context, c *client.Client, base backup.Chain) error {
	end := max(f.chain.published.Load(), base.Moment) // The cluster may have trimmed its log past the base.
	reply, err := f.source.pollOn(ctx, c, archiveproto.Request{Follower: base.ID, After: end, Until: end, Hold: base.Moment})
	if err == nil && reply.Lost != "" {
		return fmt.Errorf("the chain has ended: %s", reply.Lost)
	}
	return err
}

// startPruning starts a pruning, if one is due.
func (f *follower) startPruning(ctx context.Context) {
	m, log, oldest := &f.maintenance, f.chain.log, f.chain.tail.Oldest
	if !f.mayMaintain() || f.chain.standby || f.chain.tail.NeedsBase || !m.owesPruning && time.Now().Before(m.nextPruning) {
		return
	}
	m.start(ctx, func(ctx context.Context) outcome {
		pruning := backup.Prune(ctx, f.Backup)
		tail, err := log.Tail(ctx)
		if f.Backup.KeepFor > 0 && oldest != 0 && tail.Oldest > oldest {
			f.logf("pruned: the archive began at %s, and now begins at %s", archive.FormatMoment(oldest), archive.FormatMoment(tail.Oldest))
		}
		return outcome{suspect: tail.NeedsBase || tail.Damage != nil, err: cmp.Or(pruning, err)}
	})
}

// pauseAfterPruning is short after a failure of the store, and then doubles up to the usual one. Damage does not pass by itself.
func (m *maintenance) pauseAfterPruning(err error, usual time.Duration) time.Duration {
	if err == nil || sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		m.pruningPause = 0
		return usual
	}
	m.pruningPause = min(max(2*m.pruningPause, minPruningPause), usual)
	return m.pruningPause
}

// finish takes the outcome of what has run. It fails only if another cluster owns the location, or if the first base
// backup lacks a privilege.
func (f *follower) finish(result outcome) error {
	m := &f.maintenance
	base := m.base
	m.stop()
	m.done, m.base, m.ended = nil, 0, max(m.ended, base)
	f.chain.stale, f.chain.suspect = true, f.chain.suspect || result.suspect
	if result.err != nil {
		f.metrics.errors.Inc()
	}
	switch {
	case base == 0:
		usual := min(max(cmp.Or(f.Backup.KeepFor, pruneEvery), f.Interval), pruneEvery)
		m.owesPruning, m.nextPruning = false, time.Now().Add(m.pauseAfterPruning(result.err, usual))
		if result.err != nil {
			f.logf("pruning has failed: %v", result.err)
		}
	case result.err == nil:
		m.owesPruning, m.basePause, f.NewBase = true, 0, false
		f.metrics.bases.Inc()
		f.logf("base backup %s as of %s", result.manifest, archive.FormatMoment(base))
	case sqlstate.CodeOf(result.err) == sqlstate.ObjectInUse && !errors.Is(result.err, errOtherCluster),
		!f.ready && sqlstate.CodeOf(result.err) == sqlstate.InsufficientPrivilege:
		return fmt.Errorf("taking the base backup: %w", result.err)
	default:
		m.basePause = min(max(2*m.basePause, time.Second), maxBasePause)
		m.nextBase = time.Now().Add(m.basePause)
		f.logf("the base backup has failed, and starts again in %s: %v", m.basePause, result.err)
	}
	return nil
}
