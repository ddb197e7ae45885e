package storage

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// Cooling is what the leader of a tablet needs to move its rows to the bucket and back.
type Cooling struct {
	// After is the table's cold_after, or nil if all rows are to return.
	After *time.Duration
	// Now returns a timestamp of the cluster's clock.
	Now func() uint64
	// Cluster begins the names of the objects. It has no slash.
	Cluster string
	// SpanBytes is the size after which a span should end, up to MaxSpanBytes.
	SpanBytes int64
	// Urgent says that another replica is short of disk space.
	Urgent bool
	// Room returns error 53100 unless all replicas have room for so many more bytes of rows.
	Room func(bytes int64) error
	// Propose replicates a command, and returns once the tablet has applied it.
	Propose func(context.Context, Command) error
	// Self is the local node. Verifier returns a node with another replica, or Self if the tablet has none. Later attempts
	// should get other nodes.
	Self     catalog.NodeID
	Verifier func(attempt int) catalog.NodeID
}

// MaxSpanBytes is the size after which a span ends at the latest.
const MaxSpanBytes = 512 << 20

// CoolingStep is the outcome of Tablet.Cool.
type CoolingStep uint8

// The outcomes.
const (
	CoolingIdle     CoolingStep = iota // nothing is due
	CoolingWaits                       // for compaction, a verifier or a pause after a failure
	CoolingAdvanced                    // another call may find more to do
)

const (
	// verifyPatience is how long a leader waits for a verifier before it names another.
	verifyPatience = 30 * time.Second
	// The pause after a failure doubles from the first to the longest.
	firstCoolingPause, longestCoolingPause = time.Second, 5 * time.Minute
	// coolingPoll is how often CoolNow looks for the end of a wait.
	coolingPoll = 100 * time.Millisecond
)

// cooler is the leader's side of the moves of one tablet. spanState explains them.
type cooler struct {
	tablet *Tablet
	turn   chan struct{} // has a token while a step runs, and so guards the fields up to failure

	offered   command.ClaimID // the last claim that this replica has seen offered
	offeredAt time.Time
	attempts  int // of offers
	pause     time.Duration
	retryAt   time.Time
	idle      idleCooling
	waiting   waitingStretch
	returned  map[uint64]uint64 // when spans have lately returned, by their first ids

	failure, switchFailure atomic.Pointer[error]
}

// CoolingFailure returns why the last step of a move has failed on this replica, or nil.
func (t *Tablet) CoolingFailure() error {
	for _, failure := range [...]*error{t.cooler.switchFailure.Load(), t.cooler.failure.Load()} {
		if failure != nil {
			return *failure
		}
	}
	return nil
}

// StopCooling forgets the failures of a replica that no longer leads.
func (t *Tablet) StopCooling() { t.cooler.failure.Store(nil) }

// HasSpans reports whether Cool may have work even without cold_after.
func (t *Tablet) HasSpans() bool {
	s := t.views.current().spans
	return len(s.cuts)+len(s.cold) > 0 || s.open != nil
}

// SpansChanged receives a value after a move in some tablet has advanced. One goroutine may receive from it.
func (s *Store) SpansChanged() <-chan struct{} { return s.spansChanged }

func (s *Store) noteSpansChanged() {
	select {
	case s.spansChanged <- struct{}{}:
	default:
	}
}

// MayCool reports whether Cool may have work. It is cheap, and does not wait.
func (t *Tablet) MayCool(cfg Cooling) bool {
	c := &t.cooler
	if !c.tryTurn() {
		return false
	}
	defer func() { <-c.turn }()
	return !c.pauses() && !c.idle.covers(t.views.current(), &cfg, t.store)
}

func (c *cooler) tryTurn() bool {
	select {
	case c.turn <- struct{}{}:
		return true
	default:
		return false
	}
}

// pauses reports whether the last failure is too recent for another attempt. A clock that has gone back ends the pause.
func (c *cooler) pauses() bool {
	left := c.retryAt.Sub(c.tablet.store.opts.Now())
	return left > 0 && left <= c.pause
}

// Cool takes the next step in moving the tablet's rows, which may be a whole upload. It is meant for the leader, but is safe on
// any replica.
func (t *Tablet) Cool(ctx context.Context, cfg Cooling) (CoolingStep, error) {
	c := &t.cooler
	if !c.tryTurn() {
		return CoolingWaits, nil
	}
	defer func() { <-c.turn }()
	if c.pauses() {
		return CoolingWaits, nil
	}
	return c.step(ctx, &cfg, nil)
}

// CoolNow is the part of a VACUUM that concerns the bucket. It returns once the rows that are due have moved, and the cold spans
// have lost the rows and columns that Vacuum would remove. Such a span returns from the bucket, and cools again.
func (t *Tablet) CoolNow(ctx context.Context, cfg Cooling) error {
	c := &t.cooler
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	v := t.views.current()
	scope := &vacuumScope{endRow: v.nextRow, lastClaim: v.spans.claims}
	c.offered = command.ClaimID{} // An earlier refusal is not this statement's.
	for outcome := CoolingAdvanced; outcome != CoolingIdle; {
		var err error
		changed := t.Changed()
		if outcome == CoolingAdvanced || len(t.views.current().installed) > 0 {
			err = t.Vacuum(ctx)
		}
		if err == nil {
			outcome, err = c.step(ctx, &cfg, scope)
		}
		if err != nil {
			return err
		}
		if outcome == CoolingWaits {
			select {
			case <-changed:
			case <-time.After(coolingPoll):
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// step is Cool for the holder of the turn. scope is nil outside a VACUUM.
func (c *cooler) step(ctx context.Context, cfg *Cooling, scope *vacuumScope) (outcome CoolingStep, err error) {
	t := c.tablet
	if err := t.Err(); err != nil {
		return CoolingIdle, err
	}
	before := t.views.current().spans
	switch outcome, err = c.advance(ctx, cfg, scope); {
	case err != nil && ctx.Err() == nil:
		err = fmt.Errorf("moving rows of tablet %d: %w", t.id, err)
		c.pause = min(max(2*c.pause, firstCoolingPause), longestCoolingPause)
		c.retryAt = t.store.opts.Now().Add(c.pause)
		c.failure.Store(&err)
	case err == nil && (outcome == CoolingIdle || len(t.views.current().spans.cold) != len(before.cold)):
		c.succeeded()
	}
	return outcome, err
}

func (c *cooler) succeeded() {
	c.pause = 0
	c.failure.Store(nil)
}

func (c *cooler) advance(ctx context.Context, cfg *Cooling, scope *vacuumScope) (CoolingStep, error) {
	t := c.tablet
	switch v := t.views.current(); {
	case v.spans.open != nil:
		return c.resume(ctx, cfg, v.spans.open)
	case c.offered.Number != 0: // That claim has ended.
		refused := v.spans.claims == c.offered.Number && v.spans.refusal != ""
		c.offered = (command.ClaimID{})
		if refused {
			return CoolingWaits, sqlstate.New(sqlstate.IOError, "another replica has refused the upload: %s", v.spans.refusal)
		}
		c.succeeded()
		return CoolingAdvanced, nil
	}
	pin := &Snapshot{tablet: t, view: t.views.pin()}
	defer pin.Release()
	v := pin.view
	cut, known := t.expiry.cutoffs(t.Table())
	if !known || v.spans.open != nil {
		return CoolingWaits, nil
	}
	if m, lost := c.rescue(v); lost {
		return CoolingAdvanced, c.upload(ctx, cfg, v, cut.table, m)
	}
	if len(v.installed) > 0 { // The next move starts from the layout of the last.
		return CoolingWaits, nil
	}
	p := newMovePlanner(c, cfg, v, &cut, scope)
	m, err := p.next()
	switch {
	case err != nil:
		return CoolingWaits, err
	case m.cut != nil:
		return CoolingAdvanced, cfg.Propose(ctx, *m.cut)
	case m.end > 0:
		return CoolingAdvanced, c.upload(ctx, cfg, v, cut.table, m)
	case m.waits:
		return CoolingWaits, nil
	}
	c.idle = p.idle()
	return CoolingIdle, nil
}

// rescue returns the move that gives all replicas this one's own segments again, if the last object was lost before its switch.
func (c *cooler) rescue(v *view) (m move, lost bool) {
	failure := c.switchFailure.Load()
	if len(v.installed) != 1 || v.installed[0].returns() || failure == nil || !IsBucketError(*failure) || sqlstate.CodeOf(*failure) != sqlstate.DataCorrupted {
		return move{}, false
	}
	m = move{first: v.installed[0].First, end: v.installed[0].End, returns: true}
	if from, to := segmentsIn(v.manifest, m.first, m.end); from < to {
		m.segments = v.manifest[from:to]
		m.first, m.end = min(m.first, v.manifest[from].FirstRow), max(m.end, v.manifest[to-1].LastRow()+1)
	}
	return m, true
}

// resume continues an open claim, which may be that of an earlier leader.
func (c *cooler) resume(ctx context.Context, cfg *Cooling, open *claim) (CoolingStep, error) {
	now := c.tablet.store.opts.Now()
	switch {
	case open.offer == nil: // Its upload has failed, or runs on a former leader.
		return CoolingAdvanced, cfg.Propose(ctx, command.Abandon{ClaimID: open.ClaimID})
	case open.returns(): // The leader has checked each chunk, and changed none.
		return CoolingAdvanced, cfg.Propose(ctx, command.Install{ClaimID: open.ClaimID})
	case c.offered != open.ClaimID:
		c.offered, c.offeredAt = open.ClaimID, now
	}
	if c.tablet.VerifiesSpan(cfg.Self) {
		return CoolingAdvanced, c.tablet.VerifySpan(ctx, cfg.Self, cfg.Propose)
	}
	if waited := now.Sub(c.offeredAt); waited < verifyPatience && waited >= 0 {
		return CoolingWaits, nil
	}
	offer := *open.offer
	c.attempts++
	offer.Verifier, c.offeredAt = cfg.Verifier(c.attempts), now
	return CoolingWaits, cfg.Propose(ctx, offer)
}

// vacuumScope bounds the work of a VACUUM, so that it ends under steady writes.
type vacuumScope struct {
	endRow    uint64 // later rows need not cool
	lastClaim uint64 // the spans of later claims are not compacted
}

// idleCooling records that no move was due, and how long that stays true. The search visits every segment.
type idleCooling struct {
	manifest sliceIdentity[*manifest.Entry]
	spans    *spanState
	after    time.Duration // math.MinInt64 without cold_after
	short    bool          // some disk was short of space
	from     uint64
	until    uint64
}

func (i *idleCooling) covers(v *view, cfg *Cooling, s *Store) bool {
	now := cfg.Now()
	unchanged := i.manifest == identityOf(v.manifest) && i.spans == v.spans && i.after == cfg.after()
	return unchanged && i.from <= now && now < i.until && i.short == (cfg.Urgent || s.scarce.Load())
}

func (cfg *Cooling) after() time.Duration {
	if cfg.After == nil {
		return math.MinInt64
	}
	return *cfg.After
}
