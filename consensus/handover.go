package consensus

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/storage"
)

const (
	// fenceTimeout bounds one attempt to fence a dropped tablet.
	fenceTimeout = 3 * time.Second
	// leaderHeadStart is how long the followers of a dropped tablet wait for the leader to do the hand-over.
	leaderHeadStart = 500 * time.Millisecond
	// handOverFences bounds the tablets of one table that are fenced concurrently.
	handOverFences = 64
	// handOverTables bounds the tables whose tablets are woken concurrently, because a DROP SCHEMA can end thousands.
	handOverTables = 16
	// handOverBytes is about the size of the records in one HandOver.
	handOverBytes = machine.MaxEntryBytes / 4
)

// handOvers moves the commit records of dropped tablets to the meta group. A tablet of another table may still need
// such a record to resolve a prepared transaction, so the reconciler deletes the replicas only afterwards. The
// hand-over is idempotent, and any replica may do it.
type handOvers struct {
	host      *Host
	meta      *Meta
	reconcile func() // asks the reconciler for a pass
}

// run works until ctx ends. Each dropped table with replicas here gets a goroutine, so that
// one without a quorum does not hold up the others.
func (o *handOvers) run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	known, turns := map[catalog.TableID]*metastore.DroppedTable{}, semaphore.NewWeighted(handOverTables)
	for {
		changed := o.meta.sm.version.Next()
		dropped, differs := map[catalog.TableID]*metastore.DroppedTable{}, false
		for _, d := range o.meta.Local().Dropped {
			id := d.Table.ID
			dropped[id], differs = d, differs || known[id] != d
			if known[id] == nil {
				tasks.Go(func() { o.drain(ctx, id, turns) })
			}
		}
		if differs || len(dropped) != len(known) {
			o.reconcile()
		}
		known = dropped
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// drain retries the hand-over until a dropped table has no replicas here.
func (o *handOvers) drain(ctx context.Context, id catalog.TableID, turns *semaphore.Weighted) {
	began := time.Now()
	for pause := 10 * time.Millisecond; turns.Acquire(ctx, 1) == nil; pause = min(2*pause, 2*time.Second) {
		list := o.meta.Local().Dropped
		at, ok := slices.BinarySearchFunc(list, id, func(d *metastore.DroppedTable, id catalog.TableID) int { return cmp.Compare(d.Table.ID, id) })
		here := ok && slices.ContainsFunc(list[at].Table.Tablets, func(t catalog.Tablet) bool { return metastore.HasReplica(&t, o.host.cfg.NodeID) })
		if here {
			if err := o.attempt(ctx, list[at], time.Since(began) >= leaderHeadStart); err != nil && ctx.Err() == nil {
				o.host.log.Warn("handing over the commit records of a dropped table failed, will retry", "table_id", uint64(id), "error", err)
			}
		}
		if turns.Release(1); !here || !syncutil.Sleep(ctx, pause) {
			return
		}
	}
}

// attempt hands over the tablets that this node leads. If followers is set, it hands over all local tablets.
func (o *handOvers) attempt(ctx context.Context, d *metastore.DroppedTable, followers bool) error {
	var mu sync.Mutex
	request := metastore.HandOver{Table: d.Table.ID, Node: o.host.cfg.NodeID}
	var group errgroup.Group
	group.SetLimit(handOverFences)
	for i := range d.Table.Tablets {
		tablet := &d.Table.Tablets[i]
		if !metastore.HasReplica(tablet, request.Node) || !followers && !o.host.IsLeader(tablet.ID) {
			continue
		}
		group.Go(func() error {
			err := o.fence(ctx, tablet.ID)
			r, started := o.host.replicas.get(tablet.ID)
			broken := started && (r.health() != nil || d.QuorumLost(tablet)) || !started && o.host.replicas.isUnopened(tablet.ID)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil && started:
				request.Complete = append(request.Complete, tablet.ID)
			case broken && ctx.Err() == nil:
				request.Partial = append(request.Partial, tablet.ID)
			default:
				o.host.log.Debug("a dropped tablet waits for its quorum", "tablet", uint64(tablet.ID), "error", err)
				return nil
			}
			if started {
				for _, record := range r.sm.tablet.CommitRecords() {
					request.Records = append(request.Records, metastore.CommitRecord{Txn: record.Txn, Timestamp: record.Result.Timestamp, Participants: record.Participants})
				}
			}
			return nil
		})
	}
	_ = group.Wait() // no task fails
	if len(request.Complete)+len(request.Partial) == 0 {
		return nil
	}
	return o.send(ctx, request)
}

// fence makes a tablet's commit records final. It blocks further prepares, and decides every in-doubt transaction whose
// primary is this tablet. On success, the local replica has applied all of that.
func (o *handOvers) fence(ctx context.Context, id catalog.TabletID) error {
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	if _, err := o.host.Propose(ctx, id, storage.Fence{Epoch: math.MaxUint64}); err != nil {
		return err
	}
	tablet, ok := o.host.Tablet(id)
	if !ok {
		return fmt.Errorf("tablet %d: %w", id, ErrTabletNotHere)
	}
	for _, t := range tablet.InDoubt() {
		if t.Primary != id {
			continue
		}
		if _, err := o.host.Propose(ctx, id, storage.Resolve{Txn: t.Txn, Now: o.host.clock.Now()}); err != nil {
			return err
		}
	}
	return nil
}

// send proposes a request, split into parts that each fit a log entry. Only the last part marks the tablets as handed
// over.
func (o *handOvers) send(ctx context.Context, last metastore.HandOver) error {
	records, first, size := last.Records, 0, 0
	for i, record := range records {
		if size += 64 + len(record.Txn) + 12*len(record.Participants); size < handOverBytes {
			continue
		}
		if _, err := o.meta.command(ctx, metastore.HandOver{Table: last.Table, Records: records[first : i+1]}); err != nil {
			return err
		}
		first, size = i+1, 0
	}
	last.Records = records[first:]
	_, err := o.meta.command(ctx, last)
	return err
}
