package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

const (
	// balanceTimeout bounds each step of a round.
	balanceTimeout = 5 * time.Second
	// loadSpan is the time constant of the moving average of a tablet's load.
	loadSpan = time.Minute
	// movesPerNode bounds the concurrent moves to one node.
	movesPerNode = 2
	// transfersPerRound bounds the leadership transfers of one node in a round.
	transfersPerRound = 3
	// After an empty plan, the balancer skips one round for every tablesPerSkip tables, up to maxSkips.
	tablesPerSkip, maxSkips = 2048, 12
	// planningWork bounds the planned transfers times the tablets, because the search for each visits all tablets.
	planningWork = 1 << 17
	// minTransferBackoff is the pause after an attempt to transfer a tablet's leadership, because each attempt briefly
	// stalls its writers. The pause doubles with each failure, up to maxTransferBackoff.
	minTransferBackoff = 5 * time.Second
	maxTransferBackoff = time.Minute
	// fastRoundFactor divides the interval between rounds while tablets are moving.
	fastRoundFactor = 5
	// manualRounds is for how many rounds a table is not rebalanced after a user's move, split or merge.
	manualRounds = 2
	// rowBits are the significant bits of a reported row count, whose unit is rowUnit.
	rowBits = 7
	rowUnit = 64
)

// balancer executes the plans of package placement. Every node runs one, and reports the tablets that it leads. The
// meta group's leader starts and aborts the moves. Every node computes the plan from the same metadata, and transfers
// those leaderships in it that it holds.
type balancer struct {
	Config

	lastSeen map[catalog.NodeID]lastSeen
	usage    map[uint64]usage // by replica
	reported time.Time        // when usage was last updated
	backoffs map[catalog.TabletID]backoff
	observer *observer
	// resizing has the tables of examined that anyResizing has found.
	resizing map[catalog.TableID]bool
	examined *metastore.MetaSnapshot
	// skips is the number of rounds that make no plan while the metadata version is still balanced.
	skips    int
	balanced uint64
	// transferring says that the last round attempted a transfer from this node, or planned one to it.
	transferring bool
}

// usage is a replica's operation count at the last report, and its moving average of operations per second.
type usage struct {
	uses int64
	load float64
}

// backoff is the pause after an attempt to transfer a leadership.
type backoff struct {
	since  time.Time
	length time.Duration
}

// lastSeen is when this node last saw another node alive, by the local clock.
type lastSeen struct {
	at     time.Time
	unixMS int64 // of its heartbeat
}

func newBalancer(cfg Config) *balancer {
	return &balancer{
		Config: cfg, lastSeen: map[catalog.NodeID]lastSeen{}, usage: map[uint64]usage{}, reported: time.Now(),
		backoffs: map[catalog.TabletID]backoff{}, observer: newObserver(cfg),
		resizing: map[catalog.TableID]bool{}, examined: &metastore.MetaSnapshot{},
	}
}

func (b *balancer) run(ctx context.Context) {
	every := b.BalanceEvery
	for b.pause(ctx, every/2+rand.N(every)) {
		if err := b.report(ctx); err != nil && ctx.Err() == nil {
			b.Logger.Debug("reporting the tablets that this node leads failed", "error", err)
		}
		b.round(ctx)
	}
}

// pause waits for the next round, and returns false when ctx ends. Meanwhile the meta group's leader adds and removes
// replicas after each metadata change, because an ALTER TABLE waits for that. The pause is shorter while tablets move,
// because each step waits for the reports of the previous one.
func (b *balancer) pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for end, fast := time.Now().Add(d), false; ; {
		changed := b.Meta.Changed()
		if !fast && (b.transferring || b.progressing(b.Meta.Local())) {
			fast = true
			timer.Reset(min(d/fastRoundFactor, time.Until(end)))
		}
		if snapshot := b.Meta.Local(); b.Meta.IsLeader() && b.anyResizing(snapshot) {
			b.updateLiveness(snapshot)
			plan, _ := b.plan(snapshot)
			for _, m := range plan.Moves {
				if m.Reason == placement.Resize {
					b.move(ctx, m)
				}
			}
		}
		select {
		case <-changed:
		case <-timer.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// progressing reports whether a move, split or merge has advanced within BalanceEvery.
func (b *balancer) progressing(snapshot *metastore.MetaSnapshot) bool {
	return slices.ContainsFunc(snapshot.Jobs, func(j metastore.Job) bool {
		return (j.Kind == metastore.JobMove || j.Kind == metastore.JobSplit || j.Kind == metastore.JobMerge) && j.State != metastore.JobAborted &&
			walltime.Since(time.UnixMilli(j.UpdatedUnixMS)).Abs() < b.BalanceEvery
	})
}

// anyResizing reports whether a visible, internal or state table is resizing. It examines only the tables that have changed
// since its last call.
func (b *balancer) anyResizing(snapshot *metastore.MetaSnapshot) bool {
	for was, is := range metastore.ChangedTables(b.examined, snapshot) {
		delete(b.resizing, cmp.Or(is, was).ID)
		if is != nil && resizing(is) && (metastore.IsInternal(is.ID) || is.StateOf != 0 || slices.Contains(snapshot.Tables, is)) {
			b.resizing[is.ID] = true
		}
	}
	b.examined = snapshot
	return len(b.resizing) > 0
}

// resizing reports whether a tablet has more or fewer replicas than its table asks for.
func resizing(t *catalog.Table) bool {
	return slices.ContainsFunc(t.Tablets, func(tablet catalog.Tablet) bool { return len(tablet.Replicas) != t.Replicas })
}

// plan makes a plan and reports whether the sizes of all tablets are known, which its optional steps need.
func (b *balancer) plan(snapshot *metastore.MetaSnapshot) (plan placement.Plan, informed bool) {
	nodes, tablets := b.describe(snapshot)
	plan = b.budget(snapshot).plan(nodes, tablets, placement.Limits{
		PerNode:   movesPerNode,
		Transfers: min(len(tablets), max(planningWork/max(len(tablets), 1), transfersPerRound*len(nodes))),
	})
	return plan, allReported(tablets)
}

// report sends the sizes and loads of the tablets that this node leads to the meta group, if they have changed.
func (b *balancer) report(ctx context.Context) error {
	if !slices.ContainsFunc(b.Meta.Local().Nodes, func(n metastore.NodeInfo) bool { return n.ID == b.NodeID }) {
		return nil // not registered yet
	}
	seconds := max(time.Since(b.reported).Seconds(), 0.001)
	b.reported = time.Now()
	replicas := b.Host.Replicas()
	list, now := make([]metastore.TabletReport, 0, len(replicas)), make(map[uint64]usage, len(b.usage))
	for _, r := range replicas {
		last, this := b.usage[r.ID], usage{uses: r.Operations}
		this.load = last.load + (float64(this.uses-last.uses)/seconds-last.load)*min(seconds/loadSpan.Seconds(), 1)
		if this.uses > 0 {
			now[r.ID] = this
		}
		if !r.Leader || !r.Healthy {
			continue
		}
		bytes, stored := int64(r.Data.Bytes()), int64(r.Data.LiveBytes()+r.Data.HistoryBytes())
		report := metastore.TabletReport{Tablet: r.Tablet, Bytes: coarse(bytes), History: coarse(stored - bytes), Load: coarse(int64(this.load))}
		if r.Data.ColdBytes() > 0 {
			report.Local = max(coarse(int64(r.Data.LocalBytes())), 1)
		}
		report.Rows = upperBits(int64(r.Data.Rows())/rowUnit, rowBits) * rowUnit
		list = append(list, report)
	}
	b.usage = now
	snapshot := b.Meta.Local()
	if slices.Equal(list, snapshot.Reports[b.NodeID]) {
		return nil
	}
	parts := membership.PartialReports(b.NodeID, snapshot.Reports[b.NodeID], list)
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	for _, part := range parts {
		if _, err := b.Meta.Submit(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// round makes a plan and executes this node's part of it.
func (b *balancer) round(ctx context.Context) {
	snapshot := b.Meta.Local()
	b.updateLiveness(snapshot)
	leads := b.Meta.IsLeader()
	if leads {
		b.abortMoves(ctx, snapshot)
		b.followWorkers(ctx, snapshot)
	}
	if b.skips > 0 && snapshot.Version == b.balanced {
		b.skips--
		return
	}
	plan, informed := b.plan(snapshot)
	even := informed && snapshot.SettingBool(metastore.SettingRebalance)
	if len(plan.Moves)+len(plan.Transfers)+len(snapshot.Moves) == 0 {
		b.skips, b.balanced = min(len(snapshot.Tables)/tablesPerSkip, maxSkips), snapshot.Version
	}
	if leads {
		b.endStranded(ctx, snapshot, plan.Stuck)
		for _, m := range plan.Stuck {
			b.Logger.Debug("no node can accept a replica that must move", "tablet", uint64(m.Tablet), "node", uint64(m.From))
		}
		for _, m := range plan.Moves {
			if spreads := informed && m.Reason == placement.Spread; even || spreads || isRequired(m.Reason) {
				b.move(ctx, m)
			}
		}
	}
	b.transferring = even && (b.transfer(ctx, plan.Transfers) || slices.ContainsFunc(plan.Transfers, func(m placement.Move) bool { return m.To == b.NodeID }))
}

// allReported reports whether every tablet that is not busy has a report. A newly elected leader has not sent one yet,
// and balancing on partial sizes would move replicas back and forth.
func allReported(tablets []placement.Tablet) bool {
	return !slices.ContainsFunc(tablets, func(t placement.Tablet) bool { return !t.Busy && t.Leader == 0 })
}

// updateLiveness records which nodes are alive: those with a new heartbeat, and those without any heartbeat that are
// not unreachable. It uses only the local clock, so neither clock skew nor this node's own downtime counts against a
// peer.
func (b *balancer) updateLiveness(snapshot *metastore.MetaSnapshot) {
	now := time.Now()
	for _, n := range snapshot.Nodes {
		last, known := b.lastSeen[n.ID]
		beat, beats := snapshot.Seen[n.ID]
		if !known || n.ID == b.NodeID || beats && beat.UnixMS != last.unixMS || !beats && !b.Host.Unreachable(n.RaftAddress) {
			b.lastSeen[n.ID] = lastSeen{at: now, unixMS: beat.UnixMS}
		}
	}
}

// silence returns the time since a node was last seen alive.
func (b *balancer) silence(node catalog.NodeID) time.Duration { return time.Since(b.lastSeen[node].at) }

// describeNodes converts the nodes for package placement. gone has those that do not answer.
func (b *balancer) describeNodes(snapshot *metastore.MetaSnapshot) (nodes []placement.Node, gone map[catalog.NodeID]bool) {
	gone = map[catalog.NodeID]bool{}
	for _, n := range snapshot.Nodes {
		if n.State == metastore.NodeRemoved {
			gone[n.ID] = true // After a recovery, tablets may still list it.
			continue
		}
		lost := b.silence(n.ID) >= snapshot.SettingDuration(metastore.SettingRepairAfter)
		quiet := b.silence(n.ID) >= metastore.LivenessTimeout || b.Host.Unreachable(n.RaftAddress)
		gone[n.ID] = lost || quiet
		space, measured := snapshot.Space[n.ID]
		nodes = append(nodes, placement.Node{
			ID: n.ID, Zone: n.Zone, Capacity: n.Capacity, Unreachable: gone[n.ID], Low: space.Low, Room: space.Room, Measured: measured,
			Takes: n.Status() == metastore.NodeActive && !quiet && !lost, Keeps: n.State != metastore.NodeDraining && !lost,
			InCovers: n.Status() == metastore.NodeActive && snapshot.Compatibility.Open(compat.Covers),
		})
	}
	return nodes, gone
}

// describe converts the metadata to the input of package placement.
func (b *balancer) describe(snapshot *metastore.MetaSnapshot) ([]placement.Node, []placement.Tablet) {
	nodes, gone := b.describeNodes(snapshot)
	reports := newLeadersReports(snapshot, gone)
	roles := rolesOf(b.observer.observe(snapshot, gone, time.Now()))
	for _, m := range snapshot.Moves {
		if at := slices.IndexFunc(nodes, func(n placement.Node) bool { return n.ID == m.New.Node }); at >= 0 {
			nodes[at].Arriving++
			report, _ := reports.of(m.Tablet)
			nodes[at].Room -= membership.CopySpace(report.Stored())
		}
	}
	changing := b.changing(snapshot)
	tablets := make([]placement.Tablet, 0, len(snapshot.Tables))
	metastore.EachTable(snapshot, func(t *catalog.Table) {
		_, retired := snapshot.RetiredByID(t.ID)
		movesOnlyForSafety := retired || metastore.IsInternal(t.ID) && !resizing(t)
		for i := range t.Tablets {
			if movesOnlyForSafety && !mustLeave(nodes, &t.Tablets[i]) && !couldSpread(nodes, &t.Tablets[i]) {
				continue
			}
			tablet := describeTablet(snapshot, &t.Tablets[i], reports, gone)
			tablet.Want, tablet.WholeTable = t.Replicas, len(t.Tablets) == 1
			role := roles[tablet.ID]
			tablet.Set, tablet.Weight, tablet.Anchor, tablet.Fixed = role.set, role.weight, role.anchor, role.fixed || changing[t.ID]
			tablets = append(tablets, tablet)
		}
	})
	return nodes, tablets
}

// changing returns the tables that this round does not rebalance. While a split or merge runs, the sizes of its tablets
// are not final. After a user's move, split or merge, the user may be about to take another step.
func (b *balancer) changing(snapshot *metastore.MetaSnapshot) map[catalog.TableID]bool {
	tables := map[catalog.TableID]bool{}
	for _, j := range snapshot.Jobs {
		reshapes := j.State == metastore.JobRunning && (j.Kind == metastore.JobSplit || j.Kind == metastore.JobMerge)
		if reshapes || walltime.Since(time.UnixMilli(j.UpdatedUnixMS)).Abs() < manualRounds*b.BalanceEvery && j.Manual() {
			tables[j.Table] = true
		}
	}
	return tables
}

// mustLeave reports whether a tablet has a replica on a node that is draining, lost or removed.
func mustLeave(nodes []placement.Node, tablet *catalog.Tablet) bool {
	return slices.ContainsFunc(tablet.Replicas, func(r catalog.Replica) bool {
		return !slices.ContainsFunc(nodes, func(n placement.Node) bool { return n.ID == r.Node && n.Keeps })
	})
}

// couldSpread reports whether a tablet's replicas would be divided more evenly among the zones after one move.
func couldSpread(nodes []placement.Node, tablet *catalog.Tablet) bool {
	hosts := func(n placement.Node) bool {
		return slices.ContainsFunc(tablet.Replicas, func(r catalog.Replica) bool { return r.Node == n.ID })
	}
	inZone, most := map[string]int{}, 0
	for _, n := range nodes {
		if hosts(n) {
			inZone[n.Zone]++
			most = max(most, inZone[n.Zone])
		}
	}
	return slices.ContainsFunc(nodes, func(n placement.Node) bool { return n.Takes && inZone[n.Zone]+1 < most && !hosts(n) })
}

// endStranded deletes the retired and internal tables that block a drain because a tablet on the draining node has lost
// its quorum. It also deletes an internal table whose replica has no target node. For a retired table without a target,
// the drain waits, as it does for a visible table.
func (b *balancer) endStranded(ctx context.Context, snapshot *metastore.MetaSnapshot, stuck []placement.Move) {
	if slices.ContainsFunc(stuck, func(m placement.Move) bool {
		id := snapshot.TableOf(m.Tablet).ID
		_, retired := snapshot.RetiredByID(id)
		return !retired && !metastore.IsInternal(id)
	}) {
		return // The drain waits anyway.
	}
	until := map[catalog.TableID]uint64{}
	endIfStranded := func(t *catalog.Table, at uint64) {
		for _, tablet := range t.Tablets {
			draining, alive := false, 0
			for _, r := range tablet.Replicas {
				n, _ := snapshot.Node(r.Node)
				if draining = draining || n.State == metastore.NodeDraining; b.silence(r.Node) < metastore.LivenessTimeout {
					alive++
				}
			}
			// Until the gate opens, a retired table may ask for more replicas than the other nodes can take.
			waits := !metastore.IsInternal(t.ID) && snapshot.Compatibility.Open(compat.KeptHistory)
			if draining && (alive <= len(tablet.Replicas)/2 || !waits && slices.ContainsFunc(stuck, func(m placement.Move) bool { return m.Tablet == tablet.ID })) {
				until[t.ID] = at
			}
		}
	}
	for _, retired := range snapshot.Retired {
		endIfStranded(retired.Table, retired.At)
	}
	for _, t := range snapshot.Internal {
		endIfStranded(t, 0)
	}
	if len(until) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	_, err := b.Meta.Submit(ctx, metastore.EndHistory{RequestID: uuid.NewString(), Until: until})
	b.Logger.Warn("ending the history of dropped tables or of queries that cannot leave a draining node", "tables", len(until), "error", err)
}

func describeTablet(snapshot *metastore.MetaSnapshot, tablet *catalog.Tablet, reports leadersReports, gone map[catalog.NodeID]bool) placement.Tablet {
	report, leader := reports.of(tablet.ID)
	out := placement.Tablet{ID: tablet.ID, Leader: leader, Bytes: report.OnDisk(), Load: report.Load}
	out.Needs = membership.CopySpace(report.Stored())
	move, moving := snapshot.Move(tablet.ID)
	_, repairing := snapshot.Repair(tablet.ID)
	_, working := snapshot.JobOf(tablet.ID)
	out.Busy = moving || repairing || working
	there := 0
	for _, r := range tablet.Replicas {
		node := r.Node
		if moving && r.ID == move.Old.ID && move.Phase != metastore.MoveAborting {
			node = move.New.Node // where it will be
		}
		out.Replicas = append(out.Replicas, node)
		if !gone[r.Node] {
			there++
		}
	}
	if moving && move.Phase != metastore.MoveAborting && !move.Resizes() && (out.Leader == move.Old.Node || out.Leader == 0) {
		out.Leader = move.New.Node // The old replica will transfer its leadership to the new one.
	}
	if moving && move.Old.Node == 0 && (move.Phase == metastore.MoveJoining || move.Phase == metastore.MovePromoting) {
		out.Replicas = append(out.Replicas, move.New.Node)
	}
	if !moving && !slices.Contains(out.Replicas, out.Leader) {
		out.Leader = 0 // The report is from before a move.
	}
	// Without a quorum, the membership cannot change until the nodes return.
	out.Busy = out.Busy || there <= len(tablet.Replicas)/2
	return out
}

// move submits a planned move or resize to the meta group.
func (b *balancer) move(ctx context.Context, m placement.Move) {
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	var err error
	if id, now := uuid.NewString(), walltime.Now().UnixMilli(); m.Reason == placement.Resize {
		_, err = b.Meta.Submit(ctx, metastore.ResizeGroup{RequestID: id, Tablet: m.Tablet, Node: max(m.From, m.To), AtUnixMS: now})
	} else {
		_, err = b.Meta.Submit(ctx, metastore.MoveReplica{RequestID: id, Tablet: m.Tablet, From: m.From, To: m.To, Cause: string(m.Reason), StartedUnixMS: now})
	}
	if err != nil {
		b.Logger.Info("a planned move was not started", "tablet", uint64(m.Tablet), "from", uint64(m.From), "to", uint64(m.To), "error", err)
		return
	}
	b.Logger.Info("moving a replica", "tablet", uint64(m.Tablet), "from", uint64(m.From), "to", uint64(m.To), "because", m.Reason)
}

// abortMoves aborts the moves whose target node can no longer accept a replica.
func (b *balancer) abortMoves(ctx context.Context, snapshot *metastore.MetaSnapshot) {
	for _, m := range snapshot.Moves {
		to, ok := snapshot.Node(m.New.Node)
		var why string
		switch {
		case m.Phase != metastore.MoveJoining:
			continue
		case !ok || to.Status() != metastore.NodeActive:
			why = fmt.Sprintf("node %d is %s", m.New.Node, to.Status())
		case b.silence(m.New.Node) >= metastore.LivenessTimeout:
			why = fmt.Sprintf("node %d is unreachable", m.New.Node)
		case snapshot.Space[m.New.Node].Low:
			why = fmt.Sprintf("node %d is low on disk space", m.New.Node)
		default:
			continue
		}
		trying, cancel := context.WithTimeout(ctx, balanceTimeout)
		_, err := b.Meta.Submit(trying, metastore.AbortMove{RequestID: uuid.NewString(), Tablet: m.Tablet, Cause: why, AtUnixMS: walltime.Now().UnixMilli()})
		cancel()
		if err != nil && sqlstate.CodeOf(err) != sqlstate.ObjectNotInState && ctx.Err() == nil {
			b.Logger.Info("aborting a move failed, will retry", "tablet", uint64(m.Tablet), "error", err)
		}
	}
}

// transfer executes up to transfersPerRound of the planned transfers from this node. It skips leaders that hold locks,
// which a transfer would lose. It reports whether it attempted any.
func (b *balancer) transfer(ctx context.Context, transfers []placement.Move) bool {
	maps.DeleteFunc(b.backoffs, func(_ catalog.TabletID, r backoff) bool { return time.Since(r.since) > 2*maxTransferBackoff })
	left := transfersPerRound
	for _, m := range transfers {
		last := b.backoffs[m.Tablet]
		if time.Since(last.since) < last.length || m.From != b.NodeID || !b.Host.Replica(m.Tablet).Leader || b.Host.HoldsLocks(m.Tablet) {
			continue
		}
		b.backoffs[m.Tablet] = backoff{time.Now(), minTransferBackoff}
		err := b.Host.TransferLeader(ctx, m.Tablet, m.To)
		if err != nil && ctx.Err() == nil {
			b.backoffs[m.Tablet] = backoff{time.Now(), min(max(2*last.length, minTransferBackoff), maxTransferBackoff)}
			b.Logger.Info("a planned leadership transfer failed", "tablet", uint64(m.Tablet), "to", uint64(m.To), "error", err)
		}
		if left--; left == 0 {
			break
		}
	}
	return left < transfersPerRound
}

// coarse keeps the two most significant bits of a number, so that small changes cause no new report.
func coarse(n int64) int64 { return upperBits(n, 2) }

func upperBits(n int64, keep int) int64 {
	if n <= 0 {
		return 0
	}
	drop := max(bits.Len64(uint64(n))-keep, 0)
	return n >> drop << drop
}
