package cluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
)

const (
	statusEvery = 2 * time.Second // how often sizes and leaders are read
	// statusPause is the minimum interval between background rounds, such as those after writes.
	statusPause = 250 * time.Millisecond
	// A worker looks at each replica for a status. replicaPause lengthens the interval so that this takes about 2 % of
	// a core, up to maxStatusPause.
	replicaPause   = 100 * time.Microsecond
	maxStatusPause = 10 * time.Second
	// openingTimeout is how long Opened waits without progress.
	openingTimeout = 5 * time.Second
	// statusTimeout leaves time for the whole status of thousands of tablets.
	statusTimeout = 30 * time.Second
	// slowStatusTimeout is how long a round waits for slow workers. Their status is still applied when it arrives.
	slowStatusTimeout = 500 * time.Millisecond
	// polledTimeout bounds the wait of Polled.
	polledTimeout = 2 * time.Second
)

// Monitor pings the workers, polls their status, and publishes the results in the current Snapshot. It is safe for
// concurrent use.
type Monitor struct {
	snapshots  *snapshots
	workers    *Workers
	leases     *leases
	clock      *Clock
	signer     *Signer
	seeds      []string
	address    string        // of this gateway
	hungAfter  time.Duration // see Config
	log        *slog.Logger
	tasks      *sync.WaitGroup       // counts the goroutines, which end with the context of start
	afterRound func(context.Context) // never called concurrently

	statuses *coalescer    // the rounds
	kick     chan struct{} // asks for a round soon
	commits  atomic.Int64  // since the last periodic round
	reports  reports
	clocks   gatewayClocks
	// sizedBy returns the deadline of Sized. Its first call sets that deadline.
	sizedBy func() time.Time
}

func (m *Monitor) start(ctx context.Context) {
	m.tasks.Go(m.statuses.run)
	m.tasks.Go(func() { m.poll(ctx) })
	m.tasks.Go(func() { m.keepPinging(ctx) })
}

// poll keeps leaders and sizes current.
func (m *Monitor) poll(ctx context.Context) {
	timer := time.NewTicker(statusEvery)
	defer timer.Stop()
	for {
		_ = m.statuses.ask(ctx) // fails only when ctx ends
		retry.Sleep(ctx, m.snapshots.current().statusPause())
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			m.commits.Store(0)
		case <-m.kick:
		}
	}
}

func (s *Snapshot) statusPause() time.Duration {
	pause := statusPause
	for i := range s.reports {
		pause = max(pause, time.Duration(len(s.reports[i].replicas))*replicaPause)
	}
	return min(pause, maxStatusPause)
}

// RequestStatus schedules an early status poll, for example after a write has
// changed sizes.
func (m *Monitor) RequestStatus() {
	select {
	case m.kick <- struct{}{}:
	default:
	}
}

// polledCommits is how many commits between two periodic rounds request an early one.
const polledCommits = 64

// NoteCommit is RequestStatus after a commit. A steady stream of commits is left to the periodic rounds.
func (m *Monitor) NoteCommit() {
	if m.commits.Add(1) <= polledCommits {
		m.RequestStatus()
	}
}

// Polled asks the workers for their status and returns the snapshot. It does not wait long for a slow worker.
func (m *Monitor) Polled(ctx context.Context) *Snapshot {
	ctx, cancel := context.WithTimeout(ctx, polledTimeout)
	defer cancel()
	_ = m.statuses.ask(ctx) // fails only when ctx ends
	return m.snapshots.current()
}

// Sized returns the current snapshot. Just after a start, it first waits up to polledTimeout for the first status. A plan
// would otherwise take every table for empty.
func (m *Monitor) Sized(ctx context.Context) *Snapshot {
	const pause = 10 * time.Millisecond
	snap := m.snapshots.current()
	if len(snap.reports) > 0 || time.Now().After(m.sizedBy()) {
		return snap
	}
	waiting, cancel := context.WithDeadline(ctx, m.sizedBy())
	defer cancel()
	for snap = m.Polled(waiting); len(snap.reports) == 0 && m.reports.awaited() && waiting.Err() == nil; snap = m.snapshots.current() {
		retry.Sleep(waiting, pause)
	}
	m.publish() // A late status may have arrived just now.
	return m.snapshots.current()
}

// Opened returns snap, unless that lacks replicas which a starting worker has yet to open. In that case it polls for as
// long as the workers make progress, and returns a newer snapshot.
func (m *Monitor) Opened(ctx context.Context, snap *Snapshot) *Snapshot {
	if len(snap.reports) == 0 {
		snap = m.Polled(ctx)
	}
	for least, progressed := snap.opening(), time.Now(); least > 0 && ctx.Err() == nil && time.Since(progressed) < openingTimeout; {
		retry.Sleep(ctx, statusPause)
		if snap = m.Polled(ctx); snap.opening() < least {
			least, progressed = snap.opening(), time.Now()
		}
	}
	return snap
}

func (s *Snapshot) opening() (replicas int) {
	for _, w := range s.Summaries() {
		replicas += w.Opening
	}
	return replicas
}

// bulkRows is the size from which a load triggers its own status round.
const bulkRows = 4096

// Loaded brings the sizes of tables up to date after a load. It waits for those of a large one,
// so that the next statement is planned with them.
func (m *Monitor) Loaded(ctx context.Context, rows int64) {
	if rows < bulkRows || m.statuses.ask(ctx) != nil {
		m.RequestStatus()
	}
}

// askWorkers polls the status of all workers.
func (m *Monitor) askWorkers(ctx context.Context) error {
	answers, over := make(chan struct{}), make(chan struct{})
	defer close(over)
	waiting := 0
	for _, n := range m.snapshots.current().Meta.InUse() {
		asking, abandon := context.WithTimeout(ctx, statusTimeout)
		known, ok := m.reports.ask(n.ID, abandon)
		if !ok {
			abandon()
			continue
		}
		waiting++
		m.tasks.Go(func() {
			status, next, err := m.readStatus(asking, n.FlightAddress, known)
			abandon()
			m.noteStatus(ctx, n, status, next, err)
			select {
			case answers <- struct{}{}:
			case <-over:
				m.publish()
			}
		})
	}
	timeout := time.NewTimer(slowStatusTimeout)
	defer timeout.Stop()
	for waiting > 0 {
		select {
		case <-answers:
			waiting--
		case <-timeout.C:
			waiting = 0
		}
	}
	m.publish()
	m.afterRound(ctx)
	return nil
}

// publish puts the workers' latest reports into the current Snapshot.
func (m *Monitor) publish() {
	m.snapshots.update(func(old *Snapshot) *Snapshot { return old.next(old.Meta, m.reports.of(old.Meta.InUse())) })
}

// noteStatus records the outcome of a status request.
func (m *Monitor) noteStatus(ctx context.Context, n metastore.NodeInfo, status *flightproto.WorkerStatus, next mirror, err error) {
	if err != nil {
		m.reports.answer(n.ID, nil, next)
		if m.ping(ctx, n) && flightproto.ReasonOf(err) != flightproto.Unavailable {
			m.log.Warn("a worker answers, but its status could not be read", "worker", n.FlightAddress, "err", err)
		}
		return
	}
	m.clock.Observe(status.Clock)
	m.leases.renew(n.FlightAddress)
	// Other marks stay, because a worker that answers may still refuse work.
	if m.reports.answer(n.ID, status, next) {
		m.workers.markUp(n.FlightAddress)
		m.ping(ctx, n) // Reads need a bound of its clock.
	}
}

// readStatus returns the status of one worker, and the mirror that the next request builds on.
func (m *Monitor) readStatus(ctx context.Context, addr string, known mirror) (*flightproto.WorkerStatus, mirror, error) {
	conn, err := m.workers.Conn(addr)
	if err != nil {
		return nil, known, err
	}
	envelope, err := m.signer.SignOwn(flightproto.SubjectStatus)
	if err != nil {
		return nil, known, err
	}
	changes, err := conn.StatusChanges(ctx, flightproto.StatusRequest{Authorization: envelope, Since: known.version, Removals: true})
	if err != nil {
		return nil, known, err
	}
	return known.apply(changes)
}

// RefreshLeaders asks the workers which tablets they lead, and returns the new snapshot.
func (m *Monitor) RefreshLeaders(ctx context.Context) *Snapshot {
	_ = m.statuses.ask(ctx) // fails only when ctx ends
	return m.snapshots.current()
}

// AwaitAnswers polls the workers' status until all have answered, or for as long as a restarted worker may need. It
// returns the workers that have not answered.
func (m *Monitor) AwaitAnswers(ctx context.Context) []catalog.NodeID {
	for began := time.Now(); ; retry.Sleep(ctx, statusPause) {
		err := m.statuses.ask(ctx)
		if away := m.snapshots.current().Unreachable(); away == nil || err != nil || time.Since(began) > 2*pingTimeout {
			return away
		}
	}
}
