package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/clocksync"
	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const (
	// metadataLease is how long a gateway may use its cached metadata after it has asked the quorum for the current
	// version. A change is acknowledged only after that time.
	metadataLease = 50 * time.Millisecond
	// closeAhead is how far ahead a gateway closes the catalog. It exceeds the lease, so that a
	// write which is sent at the lease's end still commits below the closed timestamp.
	closeAhead = metadataLease + 20*time.Millisecond
	// leaseHedgeDelay is the delay before a renewal is also sent to another worker. leaseTimeout bounds the wait for a
	// quorum, and is longer than an election.
	leaseHedgeDelay = 500 * time.Millisecond
	leaseTimeout    = 5 * time.Second
)

// metaGroup is how a Lease reaches the meta group and the gateway's copy of its state.
type metaGroup interface {
	Current() *Snapshot
	MetaAt(ctx context.Context, addresses []string, request metastore.Request, reply any) error
	Refusal() error
	addresses() []string
	refreshAt(ctx context.Context, addresses []string, stale bool) error
	incompatible() error
	readClocks(ctx context.Context, validFor time.Duration)
}

// Lease is the gateway's metadata lease. Its times are those of Clock.monotonic. It is safe for concurrent use.
//
// # The metadata lease
//
// Gateways bind statements against cached metadata, without a round trip per statement. A renewal is a log entry of the
// meta group, and gives two guarantees:
//
//   - Until the lease ends, Current has every acknowledged change. This holds because the gateway that makes a change
//     waits out all earlier leases before it acknowledges (AwaitLeases). It relies on bounded clock drift. Without that
//     wait, a statement could use a dropped table or a revoked privilege.
//   - Current has every change up to the closed timestamp, because later versions commit above it. This depends only on
//     the order of the log, and is what a Permit relies on.
//
// A renewal also makes sure that the bounds on the workers' clocks outlast the lease, so a statement that has confirmed
// its metadata gets a fresh timestamp too.
//
// Without a quorum, reads continue on the last known metadata, with a notice. Writes fail, because they could be
// acknowledged in a table that has been dropped or replaced. The same holds while the workers' time is disputed.
type Lease struct {
	group metaGroup
	clock *Clock
	alone bool // the cluster has no other gateway
	log   *slog.Logger
	life  context.Context
	tasks *sync.WaitGroup // counts the goroutines, which end with life

	renewals  *coalescer
	answered  string        // the worker that answered last; only renewals use it
	keptSince time.Duration // the first renewal after a pause; only renewals use it
	planned   atomic.Int64  // when the last plan ended; 0 before
	wake      chan struct{}
	until     atomic.Int64
	wallUntil atomic.Int64  // until by the machine's wall clock, which also runs while the machine is suspended
	closed    atomic.Uint64 // Current has every change up to this timestamp
	commits   atomic.Int64  // commits in flight of definitions together with rows, which Current may lack
	used      atomic.Int64
	running   atomic.Int64  // plans on the workers
	changed   atomic.Int64  // when the gateway first saw its current version
	noQuorum  atomic.Bool   // the last renewal has failed
	disputed  atomic.Bool   // the last failure or waiver was for errTimeDisputed
	lost      atomic.Int64  // when the first of the failed renewals began
	waived    atomic.Uint64 // how often unconfirmed metadata was used
	local     localPermits

	floor metastore.CommitFloor
}

func newLease(life context.Context, tasks *sync.WaitGroup, group metaGroup, clock *Clock, log *slog.Logger) *Lease {
	l := &Lease{group: group, clock: clock, alone: clock.alone, log: log, life: life, tasks: tasks, wake: make(chan struct{}, 1)}
	l.renewals = newCoalescer(life, l.renewLease)
	return l
}

func (l *Lease) start() {
	l.tasks.Go(l.renewals.run)
	l.tasks.Go(func() { l.keepLease(l.life) })
}

// Confirm returns when Current includes every change that any gateway has acknowledged. While the meta group has no
// quorum, it returns at once and the caller uses the last known metadata, unless state.Writes is set. It fails with
// Client.Refusal if that is not nil.
func (l *Lease) Confirm(ctx context.Context, state stmtstate.State) error {
	if l.alone {
		return nil
	}
	return l.confirm(ctx, state, 0)
}

// Unconfirmed reports whether the last renewal has failed, for want of a quorum or of an agreed time.
func (l *Lease) Unconfirmed() bool { return l.noQuorum.Load() }

// LacksQuorum reports whether the meta group's quorum has failed to answer the last renewal.
func (l *Lease) LacksQuorum() bool { return l.noQuorum.Load() && !l.disputed.Load() }

// Waived returns how often Confirm or a variant has returned without a confirmation.
func (l *Lease) Waived() uint64 { return l.waived.Load() }

// UnconfirmedNotice returns the notice of a query that has run without a lease.
func (l *Lease) UnconfirmedNotice() string {
	if l.disputed.Load() {
		return EarlyReadNotice
	}
	return "the gateway reaches no quorum of the meta group, and has used the last definitions that it knows: " +
		"a table may have been dropped, replaced, altered or given more tablets since"
}

// ConfirmAt is like Confirm, but also waits until Current includes every change up to a snapshot.
// A write also fails if that snapshot may be too early.
//
// The only gateway of a cluster applies its changes in order. It needs to wait only while a commit in flight could make
// rows visible before their definitions.
func (l *Lease) ConfirmAt(ctx context.Context, state stmtstate.State, snapshot uint64) error {
	if l.alone && l.commits.Load() == 0 {
		return nil
	}
	if err := l.confirm(ctx, state, snapshot); err != nil || !state.Writes {
		return err
	}
	return l.clock.CheckSnapshot(snapshot)
}

// ConfirmPast is ConfirmAt for a historical read, which must be repeatable. It also waits for a change that the only
// gateway has in flight, which may commit below the timestamp.
func (l *Lease) ConfirmPast(ctx context.Context, state stmtstate.State, timestamp uint64) error {
	if l.alone && timestamp <= l.closed.Load() {
		return nil
	}
	return l.confirm(ctx, state, timestamp)
}

// CloseCatalog is ConfirmPast that fails if the meta group has no quorum.
func (l *Lease) CloseCatalog(ctx context.Context, state stmtstate.State, timestamp uint64) error {
	if err := l.ConfirmPast(ctx, state, timestamp); err != nil || timestamp <= l.closed.Load() {
		return err
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "the definitions of the tables cannot be confirmed, because the meta group has no quorum").
		WithHint("Try again when a majority of the workers is up.")
}

// BeginCatalogCommit must be called before the timestamp is chosen at which definitions commit together with rows. The
// caller calls end once Current has the outcome. It must not call end if the outcome stays unknown.
func (l *Lease) BeginCatalogCommit() (end func()) {
	l.commits.Add(1)
	return func() { l.commits.Add(-1) }
}

// idleLimit is how long after its last use the lease is renewed in the background. Each renewal costs a log entry on
// every worker. The limit is shorter while a query runs, because beside a long query the wait for one renewal matters
// less.
func (l *Lease) idleLimit() time.Duration {
	if l.running.Load() > 0 {
		return min(metadataLease, retention.IdleLease)
	}
	return retention.IdleLease
}

// BeginPlan notes that a plan runs on the workers, until the caller calls end.
func (l *Lease) BeginPlan() (end func()) {
	l.running.Add(1)
	return func() {
		l.planned.Store(int64(l.clock.monotonic()))
		l.running.Add(-1)
	}
}

// useLease reports whether the lease is valid and covers a timestamp. It keeps the renewals going.
func (l *Lease) useLease(timestamp uint64) bool {
	wall := time.Now()
	now := int64(wall.Sub(l.clock.origin))
	if !l.alone {
		l.used.Store(now)
	}
	isValid := now < l.until.Load() && wall.UnixNano() < l.wallUntil.Load() && !l.clock.disputed()
	if isValid && timestamp <= l.closed.Load() {
		return true
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return false
}

func (l *Lease) confirm(ctx context.Context, state stmtstate.State, timestamp uint64) error {
	if timestamp != 0 && l.clock.disputed() { // The timestamp may be too early, also if the dispute ends during the wait.
		l.disputed.Store(true)
		l.waived.Add(1)
	}
	if l.useLease(timestamp) {
		return nil
	}
	if state.Writes {
		return l.requireRenewal(ctx)
	}
	if l.noQuorum.Load() || l.renewals.ask(ctx) != nil && ctx.Err() == nil { // renewLease logs a failure
		l.waived.Add(1)
	}
	if err := l.group.Refusal(); err != nil {
		return err
	}
	return retry.Cause(ctx, ctx.Err())
}

// requireLease is confirm for a write.
func (l *Lease) requireLease(ctx context.Context, timestamp uint64) error {
	if l.useLease(timestamp) {
		return nil
	}
	return l.requireRenewal(ctx)
}

// requireRenewal waits for a successful renewal that began after the call. Its timeout is longer than an election, but
// shorter if the quorum is already known to be lost.
func (l *Lease) requireRenewal(ctx context.Context) error {
	if err := l.group.Refusal(); err != nil {
		return err
	}
	timeout := leaseTimeout + quorumReturnTimeout
	if l.noQuorum.Load() {
		timeout = max(timeout-(l.clock.monotonic()-time.Duration(l.lost.Load())), quorumReturnTimeout)
	}
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if l.awaitRenewal(waiting) {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return retry.Cause(ctx, err)
	}
	if err := l.group.incompatible(); err != nil {
		return err
	}
	if l.disputed.Load() {
		return refusedInDispute("the write")
	}
	return sqlstate.New(sqlstate.ConnectionFailure, "the write is refused, because %s", l.noQuorumText()).
		WithHint("Nothing was stored. Run the statement again through another gateway, or when this one reaches a majority of the meta group's voters.")
}

// awaitRenewal asks for renewals until one succeeds. It reports false if ctx ends first.
func (l *Lease) awaitRenewal(ctx context.Context) bool {
	for l.renewals.ask(ctx) != nil {
		if retry.Sleep(ctx, metadataLease/2); ctx.Err() != nil || l.life.Err() != nil {
			return false
		}
	}
	return true
}

// noQuorumText describes a missing quorum for an error message.
func (l *Lease) noQuorumText() string {
	const text = "this gateway reaches no quorum of the meta group"
	if unreachable := l.group.Current().Unreachable(); unreachable != nil {
		return fmt.Sprintf("%s, and nodes %v do not answer it", text, unreachable)
	}
	return text
}

// AwaitLeases returns when no gateway binds statements against metadata older than Current, and
// every gateway reads above its timestamp. A cancellation does not end the wait, because the change has been made.
func (l *Lease) AwaitLeases(ctx context.Context) {
	timestamp := l.group.Current().Meta.Timestamp
	end := time.Duration(l.changed.Load()) + metadataLease + metadataLease/clocksync.DriftShare
	wait := end - l.clock.monotonic()
	if l.alone {
		wait = l.local.outstanding(l.group.Current(), l.clock.Now())
	}
	if wait > 0 {
		retry.Sleep(context.WithoutCancel(ctx), wait)
	}
	l.clock.awaitClocks(ctx, timestamp)
}

// CheckNeeds checks privileges against metadata that has every acknowledged REVOKE.
func (l *Lease) CheckNeeds(ctx context.Context, needs []privilege.Need) error {
	if len(needs) == 0 {
		return nil
	}
	if err := l.Confirm(ctx, stmtstate.None); err != nil {
		return err
	}
	return l.group.Current().Meta.CheckNeeds(needs)
}
