package scheduler

import (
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
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

const (
	// balanceTimeout bounds each step of a round.
	balanceTimeout = 5 * time.Second
	// loadSpan is about how long a tablet's use is averaged over.
	loadSpan = time.Minute
	// movesPerNode is how many replicas go to one node at once.
	movesPerNode = 2
	// transfersPerRound is how many leaderships a node hands over in one round.
	transfersPerRound = 3
	// minTransferBackoff is how long a tablet's leadership is left alone after an attempt to transfer it:
	// each holds its writers up for a moment. It doubles with each failure, up to longestRest.
	minTransferBackoff = 5 * time.Second
	maxTransferBackoff = time.Minute
	// fastRoundFactor is how many times as often rounds follow each other while tablets move.
	fastRoundFactor = 5
	// manualRounds is for how many rounds a table is left as a user has arranged it.
	manualRounds = 2
	// rowBits are the significant bits of a reported row count, whose unit is rowUnit.
	rowBits = 7
	rowUnit = 64
)

// balancer has replicas and leaderships moved to where package placement wants
// them. Each node runs one. All report what they lead; the node that leads the meta
// group starts moves and gives hopeless ones up; and each transfers the leaderships
// that it has itself, as a plan says that all make alike.
type balancer struct {
	Config

	lastSeen map[catalog.NodeID]lastSeen
	usage    map[uint64]usage // by replica
	reported time.Time        // when that was
	backoffs map[catalog.TabletID]backoff
	observer *observer
	// transferring says that the last round has changed the node's leaderships, or found that it gets new ones.
	transferring bool
}

// usage is how often a replica had been used at the last report, and how often per
// second it was in the last minute or so.
type usage struct {
	uses int64
	load float64
}

// backoff is the pause after an attempt to transfer a leadership.
type backoff struct {
	since  time.Time
	length time.Duration
}

// lastSeen is when a node gave its last sign of life, as seen from here.
type lastSeen struct {
	at     time.Time
	unixMS int64 // of its heartbeat
}

func newBalancer(cfg Config) *balancer {
	return &balancer{
		Config: cfg, lastSeen: map[catalog.NodeID]lastSeen{}, usage: map[uint64]usage{}, reported: time.Now(),
		backoffs: map[catalog.TabletID]backoff{}, observer: newObserver(cfg),
	}
}

// run works until ctx ends.
func (b *balancer) run(ctx context.Context) {
	every := b.BalanceEvery
	for b.pause(ctx, every/2+rand.N(every)) {
		if err := b.report(ctx); err != nil && ctx.Err() == nil {
			b.Logger.Debug("telling what this node leads", "error", err)
		}
		b.round(ctx)
	}
}

// pause waits for the next round and reports false when ctx ends. Meanwhile the
// meta group's leader adds and removes replicas after each metadata change,
// because an ALTER TABLE waits for them. The pause is short while tablets move,
// because each step waits for the reports of the last.
func (b *balancer) pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for end, fast := time.Now().Add(d), false; ; {
		changed := b.Meta.Changed()
		if !fast && (b.transferring || b.progressing(b.Meta.Local())) {
			fast = true
			timer.Reset(min(d/fastRoundFactor, time.Until(end)))
		}
		if snapshot := b.Meta.Local(); b.Meta.IsLeader() && (slices.ContainsFunc(snapshot.Tables, resizing) || slices.ContainsFunc(snapshot.Internal, resizing)) {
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

// progressing reports whether a move, split or merge has lately taken a step.
func (b *balancer) progressing(snapshot *metastore.MetaSnapshot) bool {
	return slices.ContainsFunc(snapshot.Jobs, func(j metastore.Job) bool {
		return (j.Kind == metastore.JobMove || j.Kind == metastore.JobSplit || j.Kind == metastore.JobMerge) && j.State != metastore.JobAborted &&
			time.Since(time.UnixMilli(j.UpdatedUnixMS)).Abs() < b.BalanceEvery
	})
}

// resizing reports whether a tablet has more or fewer replicas than its table asks for.
func resizing(t *catalog.Table) bool {
	return slices.ContainsFunc(t.Tablets, func(tablet catalog.Tablet) bool { return len(tablet.Replicas) != t.Replicas })
}

// plan makes a plan and reports whether its optional steps should be taken.
func (b *balancer) plan(snapshot *metastore.MetaSnapshot) (plan placement.Plan, even bool) {
	nodes, tablets := b.describe(snapshot)
	plan = placement.Make(nodes, tablets, placement.Limits{
		Moves: int(snapshot.SettingInt(metastore.SettingRebalanceMoves)) - len(snapshot.Moves), PerNode: movesPerNode, Transfers: len(tablets),
	})
	return plan, snapshot.SettingBool(metastore.SettingRebalance) && allReported(tablets)
}

// report tells the meta group what this node leads, if that is not what it knows.
func (b *balancer) report(ctx context.Context) error {
	if !slices.ContainsFunc(b.Meta.Local().Nodes, func(n metastore.NodeInfo) bool { return n.ID == b.NodeID }) {
		return nil // not registered yet
	}
	seconds := max(time.Since(b.reported).Seconds(), 0.001)
	b.reported = time.Now()
	replicas := b.Host.Replicas()
	list, now := []metastore.TabletReport{}, make(map[uint64]usage, len(replicas))
	for _, r := range replicas {
		last, this := b.usage[r.ID], usage{uses: r.Operations}
		this.load = last.load + (float64(this.uses-last.uses)/seconds-last.load)*min(seconds/loadSpan.Seconds(), 1)
		now[r.ID] = this
		if !r.Leader || !r.Healthy {
			continue
		}
		bytes, stored := int64(r.Data.Bytes()), int64(r.Data.LiveBytes()+r.Data.HistoryBytes())
		report := metastore.TabletReport{Tablet: r.Tablet, Bytes: coarse(bytes), History: coarse(stored - bytes), Load: coarse(int64(this.load))}
		report.Rows = upperBits(int64(r.Data.Rows())/rowUnit, rowBits) * rowUnit
		list = append(list, report)
	}
	b.usage = now
	if slices.Equal(list, b.Meta.Local().Reports[b.NodeID]) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	_, err := b.Meta.Submit(ctx, metastore.ReportTablets{Node: b.NodeID, Tablets: list})
	return err
}

// round makes a plan and carries this node's part of it out.
func (b *balancer) round(ctx context.Context) {
	snapshot := b.Meta.Local()
	b.updateLiveness(snapshot)
	leads := b.Meta.IsLeader()
	if leads {
		b.abortMoves(ctx, snapshot)
	}
	plan, even := b.plan(snapshot)
	if leads {
		b.endStranded(ctx, snapshot, plan.Stuck)
		for _, m := range plan.Stuck {
			b.Logger.Debug("a replica has nowhere to go", "tablet", uint64(m.Tablet), "node", uint64(m.From))
		}
		for _, m := range plan.Moves {
			if even || m.Reason == placement.Evacuate || m.Reason == placement.Relieve || m.Reason == placement.Resize {
				b.move(ctx, m)
			}
		}
	}
	b.transferring = even && (b.transfer(ctx, plan.Transfers) || slices.ContainsFunc(plan.Transfers, func(m placement.Move) bool { return m.To == b.NodeID }))
}

// allReported reports whether the sizes of all tablets are: a leader that was elected just
// now has not told yet. To even out by half of them would move things back and forth.
func allReported(tablets []placement.Tablet) bool {
	return !slices.ContainsFunc(tablets, func(t placement.Tablet) bool { return !t.Busy && t.Leader == 0 })
}

// updateLiveness notes which nodes have given a sign of life since the last round: a
// heartbeat, or, where none was ever heard, a connection that stands. Only the own
// clock counts, and only while this node was there to hear.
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

// silence is for how long nothing was heard of a node.
func (b *balancer) silence(node catalog.NodeID) time.Duration { return time.Since(b.lastSeen[node].at) }

// describe turns the metadata into what plans are made from.
func (b *balancer) describe(snapshot *metastore.MetaSnapshot) ([]placement.Node, []placement.Tablet) {
	var nodes []placement.Node
	gone := map[catalog.NodeID]bool{}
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
		})
	}
	reports, leaders := leadersReports(snapshot, gone)
	roles := rolesOf(b.observer.observe(snapshot, gone, time.Now()))
	for _, m := range snapshot.Moves {
		if at := slices.IndexFunc(nodes, func(n placement.Node) bool { return n.ID == m.New.Node }); at >= 0 {
			nodes[at].Arriving++
			nodes[at].Room -= membership.CopySpace(reports[m.Tablet].Stored())
		}
	}
	changing := b.changing(snapshot)
	var tablets []placement.Tablet
	metastore.EachTable(snapshot, func(t *catalog.Table) {
		_, retired := snapshot.RetiredByID(t.ID)
		for i := range t.Tablets {
			if (retired || metastore.IsInternal(t.ID) && !resizing(t)) && !mustLeave(nodes, &t.Tablets[i]) {
				continue
			}
			tablet := describeTablet(snapshot, &t.Tablets[i], reports, leaders, gone)
			tablet.Want = t.Replicas
			role := roles[tablet.ID]
			tablet.Set, tablet.Weight, tablet.Anchor, tablet.Fixed = role.set, role.weight, role.anchor, role.fixed || changing[t.ID]
			tablets = append(tablets, tablet)
		}
	})
	return nodes, tablets
}

// changing returns the tables that this round does not even out. While a split or merge runs, the sizes of
// its tablets are not final. After a user's move, split or merge, the user may take the next step.
func (b *balancer) changing(snapshot *metastore.MetaSnapshot) map[catalog.TableID]bool {
	tables := map[catalog.TableID]bool{}
	for _, j := range snapshot.Jobs {
		reshapes := j.State == metastore.JobRunning && (j.Kind == metastore.JobSplit || j.Kind == metastore.JobMerge)
		if reshapes || time.Since(time.UnixMilli(j.UpdatedUnixMS)).Abs() < manualRounds*b.BalanceEvery && j.Manual() {
			tables[j.Table] = true
		}
	}
	return tables
}

// mustLeave reports whether a tablet has a replica on a node that keeps none. Only such tablets of
// a retired or internal table are worth a move.
func mustLeave(nodes []placement.Node, tablet *catalog.Tablet) bool {
	return slices.ContainsFunc(tablet.Replicas, func(r catalog.Replica) bool {
		return !slices.ContainsFunc(nodes, func(n placement.Node) bool { return n.ID == r.Node && n.Keeps })
	})
}

// endStranded ends the retired and internal tables that hold up the draining of a node, because a replica
// there has lost its quorum. It also ends an internal table whose replica has nowhere to go. The drain
// waits for a retired one, as for a visible one.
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

func describeTablet(snapshot *metastore.MetaSnapshot, tablet *catalog.Tablet, reports map[catalog.TabletID]metastore.TabletReport,
	leaders map[catalog.TabletID]catalog.NodeID, gone map[catalog.NodeID]bool,
) placement.Tablet {
	out := placement.Tablet{ID: tablet.ID, Leader: leaders[tablet.ID], Bytes: reports[tablet.ID].Bytes, Load: reports[tablet.ID].Load}
	out.Needs = membership.CopySpace(reports[tablet.ID].Stored())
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
		out.Leader = move.New.Node // The old replica hands over to the new one.
	}
	if moving && move.Old.Node == 0 && (move.Phase == metastore.MoveJoining || move.Phase == metastore.MovePromoting) {
		out.Replicas = append(out.Replicas, move.New.Node)
	}
	if !moving && !slices.Contains(out.Replicas, out.Leader) {
		out.Leader = 0 // The report is from before a move.
	}
	// Without a majority nothing can be changed until the nodes are back.
	out.Busy = out.Busy || there <= len(tablet.Replicas)/2
	return out
}

// move starts a move.
func (b *balancer) move(ctx context.Context, m placement.Move) {
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	var err error
	if id, now := uuid.NewString(), time.Now().UnixMilli(); m.Reason == placement.Resize {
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

// abortMoves aborts the moves to nodes that take no replicas any more.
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
			why = fmt.Sprintf("node %d is out of reach", m.New.Node)
		case snapshot.Space[m.New.Node].Low:
			why = fmt.Sprintf("node %d is low on disk space", m.New.Node)
		default:
			continue
		}
		trying, cancel := context.WithTimeout(ctx, balanceTimeout)
		_, err := b.Meta.Submit(trying, metastore.AbortMove{RequestID: uuid.NewString(), Tablet: m.Tablet, Cause: why, AtUnixMS: time.Now().UnixMilli()})
		cancel()
		if err != nil && sqlstate.CodeOf(err) != sqlstate.ObjectNotInState && ctx.Err() == nil {
			b.Logger.Info("giving up a move failed, will retry", "tablet", uint64(m.Tablet), "error", err)
		}
	}
}

// transfer carries out a few of the planned transfers of this node's leaderships. It leaves out
// the leaders that hold locks, which a transfer would lose. It reports whether it tried one.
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
			b.Logger.Info("a planned change of leaders did not come about", "tablet", uint64(m.Tablet), "to", uint64(m.To), "error", err)
		}
		if left--; left == 0 {
			break
		}
	}
	return left < transfersPerRound
}

// coarse keeps the upper two bits of a number.
func coarse(n int64) int64 { return upperBits(n, 2) }

func upperBits(n int64, keep int) int64 {
	if n <= 0 {
		return 0
	}
	drop := max(bits.Len64(uint64(n))-keep, 0)
	return n >> drop << drop
}
