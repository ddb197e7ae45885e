package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

const (
	statusEvery = 2 * time.Second // how often sizes and leaders are read
	// statusPause is between two rounds that nobody waits for, as after writes.
	statusPause   = 250 * time.Millisecond
	statusTimeout = 2 * time.Second
	// statusPatience is for how long a round waits for workers that are slow to
	// answer; what they say counts when it comes.
	statusPatience = 500 * time.Millisecond
	// hungAfter is how long a worker may be silent before another one is asked in its place.
	hungAfter = 6 * time.Second
)

// liveness holds the last status of each worker. A status is kept when its worker
// falls silent, because its sizes remain good estimates.
type liveness struct {
	mu     sync.Mutex
	latest map[catalog.NodeID]*report
}

// report is the last answer of one worker.
type report struct {
	*flightproto.WorkerStatus // nil before the first one
	at                        time.Time
	silent                    bool // it has not answered since
	asked                     bool // it is to answer
}

// ask notes that a worker is asked, unless it is being asked already.
func (h *liveness) ask(id catalog.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.latest[id]
	if r == nil {
		r = &report{}
		h.latest[id] = r
	}
	if r.asked {
		return false
	}
	r.asked = true
	return true
}

// answer ends what ask began; nil is no answer. It reports whether the worker answers
// for the first time, or again after a silence.
func (h *liveness) answer(id catalog.NodeID, status *flightproto.WorkerStatus) (back bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.latest[id]
	back = status != nil && (r.silent || r.WorkerStatus == nil)
	r.asked, r.silent = false, status == nil
	if status != nil {
		r.WorkerStatus, r.at = status, time.Now()
	}
	return back
}

// lead adds the new tablets of a table to the reports of their leaders, which stand until the next
// status. It returns false if a leader has no report.
func (h *liveness) lead(table catalog.TableID, leaders map[catalog.TabletID]catalog.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(leaders)) {
		r := h.latest[leaders[id]]
		if r == nil || r.WorkerStatus == nil {
			return false
		}
		status := *r.WorkerStatus // Snapshots share the old one.
		status.Tablets = slices.Clone(status.Tablets)
		at := slices.IndexFunc(status.Tablets, func(t flightproto.TabletStatus) bool { return t.Tablet == id })
		if at < 0 {
			at, status.Tablets = len(status.Tablets), append(status.Tablets, flightproto.TabletStatus{Tablet: id, Table: table})
		}
		status.Tablets[at].Leader = cmp.Or(status.Tablets[at].Leader, leaders[id])
		r.WorkerStatus = &status
	}
	return true
}

// of lists the reports of some workers, the newest last.
func (h *liveness) of(nodes []consensus.NodeInfo) []report {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []report
	for _, n := range nodes {
		if r := h.latest[n.ID]; r != nil && r.WorkerStatus != nil {
			list = append(list, *r)
		}
	}
	slices.SortFunc(list, func(a, b report) int { return a.at.Compare(b.at) })
	return list
}

// silence returns how long ago a worker gave its last status, or 0 unless it has missed one since.
func (c *Client) silence(addr string) time.Duration {
	nodes := c.Current().Meta.Nodes
	c.liveness.mu.Lock()
	defer c.liveness.mu.Unlock()
	for i := range nodes {
		if r := c.liveness.latest[nodes[i].ID]; r != nil && r.silent && nodes[i].FlightAddress == addr && nodes[i].State != consensus.NodeRemoved {
			return time.Since(r.at)
		}
	}
	return 0
}

// whileAnswering returns a context that ends if a worker hangs. The connection's keepalive would
// take more than a minute to notice. The last worker that can be asked is given up only if another
// one answers, because otherwise the gateway itself may be slow. The caller must call done.
func (c *Client) whileAnswering(ctx context.Context, addr string, last bool) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for retry.Sleep(ctx, statusPause); ctx.Err() == nil; retry.Sleep(ctx, statusPause) {
			if c.silence(addr) >= hungAfter && (!last || len(c.Current().Status()) > 0) {
				cancel(flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s has stopped answering", addr)))
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watcher.Wait()
	}
}

// OnHang calls abandon if a worker hangs while another one answers. The caller must call stop,
// which returns an error with the reason Unavailable if abandon was called.
func (c *Client) OnHang(addr string, abandon func()) (stop func() error) {
	if c.alone {
		return func() error { return nil }
	}
	ctx, done := c.whileAnswering(context.Background(), addr, true)
	unwatch := context.AfterFunc(ctx, abandon)
	return func() error {
		defer done()
		if unwatch() {
			return nil
		}
		return context.Cause(ctx)
	}
}

// poll keeps leaders and sizes current.
func (c *Client) poll(ctx context.Context) {
	timer := time.NewTicker(statusEvery)
	defer timer.Stop()
	for {
		_ = c.statuses.ask(ctx) // fails only when ctx ends
		retry.Sleep(ctx, statusPause)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-c.kick:
		}
	}
}

// RequestStatus schedules an early status poll, for example after a write has
// changed sizes.
func (c *Client) RequestStatus() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// Polled asks the workers for their status and returns the snapshot. It does not wait long for a slow worker.
func (c *Client) Polled(ctx context.Context) *Snapshot {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	_ = c.statuses.ask(ctx) // fails only when ctx ends
	return c.Current()
}

// bulkRows is from how many rows on a load is worth a status round of its own.
const bulkRows = 4096

// Loaded brings the sizes of tables up to date after a load. It waits for those of a large one,
// so that the next statement is planned with them.
func (c *Client) Loaded(ctx context.Context, rows int64) {
	if rows < bulkRows || c.statuses.ask(ctx) != nil {
		c.RequestStatus()
	}
}

// askWorkers has all workers tell how they are.
func (c *Client) askWorkers(ctx context.Context) error {
	answers, over := make(chan struct{}), make(chan struct{})
	defer close(over)
	waiting := 0
	for _, n := range c.Current().Meta.InUse() {
		if !c.liveness.ask(n.ID) {
			continue
		}
		waiting++
		c.running.Go(func() {
			// Other marks stay, because a worker that answers may still refuse work.
			if c.liveness.answer(n.ID, c.askWorker(ctx, n.FlightAddress)) {
				c.workers.markUp(n.FlightAddress)
			}
			select {
			case answers <- struct{}{}:
			case <-over:
				c.publish()
			}
		})
	}
	patience := time.NewTimer(statusPatience)
	defer patience.Stop()
	for waiting > 0 {
		select {
		case <-answers:
			waiting--
		case <-patience.C:
			waiting = 0
		}
	}
	for _, addr := range c.leases.sweep() {
		c.log.Warn("a worker has not been heard of for long, its fragments are given up", "worker", addr)
		c.workers.suspect(addr)
	}
	c.publish()
	c.checkVersions(ctx)
	return nil
}

// publish makes what was heard of the workers current.
func (c *Client) publish() {
	c.update(func(old *Snapshot) *Snapshot { return newSnapshot(old.Meta, c.liveness.of(old.Meta.InUse())) })
}

// askWorker is the status of one worker, nil if it gives none.
func (c *Client) askWorker(ctx context.Context, addr string) *flightproto.WorkerStatus {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	conn, err := c.workers.Conn(addr)
	if err != nil {
		return nil
	}
	envelope, err := c.SignOwn(flightproto.SubjectStatus)
	if err != nil {
		return nil // a snapshot without keys has no workers to ask for long
	}
	status, err := conn.Status(ctx, envelope)
	if err != nil {
		c.workers.ReportError(addr, err)
		return nil
	}
	c.Observe(status.Clock)
	c.leases.renew(addr)
	if !c.alone { // A short reply bounds the worker's clock better than its status would.
		_ = c.MetaAt(ctx, []string{addr}, consensus.MetaReadVersion, consensus.SnapshotRequest{Stale: true}, &consensus.WatchReply{})
	}
	return status
}
