package scheduler

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// coolEvery is the longest interval between two searches for rows that are due.
	coolEvery = time.Second
	// concurrentMoves bounds the steps that a node runs as a leader, and likewise its verifications. Each may transfer a span.
	concurrentMoves = 2
)

// cooler moves the rows of tables with cold_after to the bucket, and those of other tables back. It runs the steps of
// storage.Tablet.Cool for the tablets that this node leads, and verifies the uploads that other leaders offer it.
type cooler struct {
	Config
	steps, verifications tabletTasks
}

// tabletTasks runs a bounded number of tasks, and at most one for each tablet.
type tabletTasks struct {
	wake chan struct{} // receives a value when a task has ended that may have a successor
	all  sync.WaitGroup

	mu      sync.Mutex
	running map[catalog.TabletID]bool
}

// start runs a task unless the bounds forbid that. The task reports whether another should follow at once.
func (t *tabletTasks) start(id catalog.TabletID, task func() (again bool)) (full bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if full = len(t.running) >= concurrentMoves; full || t.running[id] {
		return full
	}
	t.running[id] = true
	t.all.Go(func() {
		again := task()
		t.mu.Lock()
		delete(t.running, id)
		t.mu.Unlock()
		if again {
			select {
			case t.wake <- struct{}{}:
			default:
			}
		}
	})
	return false
}

// run works until ctx ends.
func (c *cooler) run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	for _, tasks := range []*tabletTasks{&c.steps, &c.verifications} {
		tasks.wake, tasks.running = wake, map[catalog.TabletID]bool{}
		defer tasks.all.Wait()
	}
	ticker := time.NewTicker(coolEvery)
	defer ticker.Stop()
	var next catalog.TabletID
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-wake:
		case <-c.Store.SpansChanged():
		}
		if snapshot := c.Meta.Local(); snapshot.Compatibility.Open(compat.ColdRows) {
			next = c.round(ctx, snapshot, next)
		}
	}
}

// round starts the tasks that are due. It begins with a tablet, and returns the first one that has had to wait, so that all get their turn.
func (c *cooler) round(ctx context.Context, snapshot *metastore.MetaSnapshot, first catalog.TabletID) (next catalog.TabletID) {
	replicas := c.Host.Replicas()
	at := max(slices.IndexFunc(replicas, func(r Replica) bool { return r.Tablet >= first }), 0)
	for _, r := range slices.Concat(replicas[at:], replicas[:at]) {
		if !r.Healthy || r.Data.Table().ColdAfter == nil && !r.Data.HasSpans() {
			continue
		}
		if r.Data.VerifiesSpan(c.NodeID) && !r.Leader {
			c.verifications.start(r.Tablet, func() bool { return c.verify(ctx, r) })
		}
		cooling, ok := c.coolingOf(snapshot, r)
		if !ok {
			r.Data.StopCooling()
			continue
		}
		if !r.Data.MayCool(cooling) {
			continue
		}
		if full := c.steps.start(r.Tablet, func() bool { return c.step(ctx, r, cooling) }); full && next == 0 {
			next = r.Tablet
		}
	}
	return next
}

func (c *cooler) step(ctx context.Context, r Replica, cooling storage.Cooling) (again bool) {
	outcome, err := r.Data.Cool(ctx, cooling)
	if err != nil && ctx.Err() == nil && c.Host.Replica(r.Tablet).Leader {
		c.Logger.Warn("rows could not be moved to or from the bucket, will retry", "table", r.Data.Table().QualifiedName(), "error", err)
	}
	return err == nil && outcome != storage.CoolingWaits
}

func (c *cooler) verify(ctx context.Context, r Replica) (again bool) {
	err := r.Data.VerifySpan(ctx, c.NodeID, func(ctx context.Context, command storage.Command) error {
		_, err := c.Host.Propose(ctx, r.Tablet, command)
		return err
	})
	if err != nil && ctx.Err() == nil {
		c.Logger.Warn("an upload of cold rows could not be verified", "table", r.Data.Table().QualifiedName(), "tablet", uint64(r.Tablet), "error", err)
	}
	return err == nil
}

// coolingOf returns how the rows of a replica are to move. It reports false unless this node is to move them. The rows of a
// dropped table stay where they are, and so do those that a split or a merge is copying.
func (c Config) coolingOf(snapshot *metastore.MetaSnapshot, r Replica) (_ storage.Cooling, ok bool) {
	table, exists := snapshot.Table(r.Data.Table().ID)
	if !exists || !r.Leader || r.Differs || snapshot.ClusterID == "" {
		return storage.Cooling{}, false
	}
	at := slices.IndexFunc(table.Tablets, func(t catalog.Tablet) bool { return t.ID == r.Tablet })
	if job, busy := snapshot.JobOf(r.Tablet); at < 0 || busy && (job.Kind == metastore.JobSplit || job.Kind == metastore.JobMerge) {
		return storage.Cooling{}, false
	}
	tablet, nodes := &table.Tablets[at], table.Tablets[at].Replicas
	return storage.Cooling{
		Room: func(bytes int64) error {
			return cmp.Or(c.AdmitRows(r.Tablet), checkRoom(c.Meta.Local(), tablet, uint64(bytes)))
		},
		After: table.ColdAfter, Now: c.Clock.Now, Cluster: snapshot.ClusterID, Self: c.NodeID,
		SpanBytes: snapshot.SettingInt(metastore.SettingSplitBytes) / 2,
		Urgent:    slices.ContainsFunc(nodes, func(r catalog.Replica) bool { return snapshot.Space[r.Node].Low || snapshot.Space[r.Node].Pressure }),
		Verifier:  func(attempt int) catalog.NodeID { return c.verifier(tablet, attempt) },
		Propose: func(ctx context.Context, command storage.Command) error {
			if !c.Host.Replica(r.Tablet).Leader { // Two proposers would void each other's claims.
				return sqlstate.New(sqlstate.SerializationFailure, "tablet %d has another leader now", r.Tablet).WithHint("Run the statement again.")
			}
			_, err := c.Host.Propose(ctx, r.Tablet, command)
			return err
		},
	}, true
}

// verifier returns one of the other nodes with a replica, if possible a reachable one. Without any, it returns this node.
// It takes the replicas from the current metadata, because they may move during a VACUUM.
func (c Config) verifier(tablet *catalog.Tablet, attempt int) catalog.NodeID {
	snapshot, replicas := c.Meta.Local(), tablet.Replicas
	if table := snapshot.TableOf(tablet.ID); table != nil {
		if current, ok := table.Tablet(tablet.ID); ok {
			replicas = current.Replicas
		}
	}
	var others, reachable []catalog.NodeID
	for _, r := range replicas {
		if r.Node == c.NodeID {
			continue
		}
		others = append(others, r.Node)
		if node, known := snapshot.Node(r.Node); known && !c.Host.Unreachable(node.RaftAddress) {
			reachable = append(reachable, r.Node)
		}
	}
	switch {
	case len(reachable) > 0:
		return reachable[attempt%len(reachable)]
	case len(others) > 0:
		return others[attempt%len(others)]
	}
	return c.NodeID
}

// CoolNow runs storage.Tablet.CoolNow for a tablet, if this node is to move its rows.
func CoolNow(ctx context.Context, cfg Config, id catalog.TabletID) error {
	r := cfg.Host.Replica(id)
	if !r.Healthy || r.Data.Table().ColdAfter == nil && !r.Data.HasSpans() {
		return nil
	}
	if cooling, ok := cfg.coolingOf(cfg.Meta.Local(), r); ok {
		return r.Data.CoolNow(ctx, cooling)
	}
	return nil
}
