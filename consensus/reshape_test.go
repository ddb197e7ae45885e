package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/scheduler"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
	"skein/storage"
)

// routed inserts a key through a node into the tablet that owns it. If that tablet is replaced, it retries the same
// transaction on the successors.
func routed(ctx context.Context, n *Node, table catalog.TableID, key int64, replace bool) (storage.Result, error) {
	for {
		t, ok := n.Meta().Local().Table(table)
		if !ok {
			return storage.Result{}, fmt.Errorf("table %d is gone", table)
		}
		router, err := catalog.NewRouter(t)
		if err != nil {
			return storage.Result{}, err
		}
		command, err := insertOf(n, t, key)
		if err != nil {
			return storage.Result{}, err
		}
		if replace {
			command.OnConflict = storage.OnConflictReplace
			command.Txn = uuid.NewString()
		}
		version := n.Meta().Local().Version
		result, err := n.Host().Propose(ctx, t.Tablets[router.RouteKey(metastoretest.Key(key))].ID, command)
		if !errors.Is(err, ErrTabletReplaced) {
			return result, err
		}
		if _, err := n.Meta().Watch(ctx, version, time.Second); err != nil {
			return storage.Result{}, err
		}
	}
}

// load inserts and replaces rows until stop is closed. It counts the keys, from 0
// on, and notes the longest that a write took.
type load struct {
	t       *testing.T
	n       *Node
	table   catalog.TableID
	stop    chan struct{}
	done    sync.WaitGroup
	keys    atomic.Int64
	longest atomic.Int64
}

func (c *testCluster) load(on catalog.NodeID, table catalog.TableID, first int64) *load {
	l := &load{t: c.t.(*testing.T), n: c.nodes[on], table: table, stop: make(chan struct{})}
	l.keys.Store(first)
	for w := range 4 {
		rng := rand.New(rand.NewPCG(uint64(w), 3))
		l.done.Go(func() {
			var own []int64 // Another writer may not have inserted its key yet.
			for !syncutil.IsClosed(l.stop) {
				var key int64
				replace := rng.IntN(4) == 0 && len(own) > 0
				if !replace {
					key = l.keys.Add(1) - 1
					own = append(own, key)
				} else if key = rng.Int64N(first + int64(len(own))); key >= first {
					key = own[key-first]
				}
				began := time.Now()
				r, err := routed(consensustest.Context(l.t), l.n, l.table, key, replace)
				if err != nil || (r.Outcome != storage.Committed && sqlstate.CodeOf(errorOf(r)) != sqlstate.SerializationFailure) {
					l.t.Errorf("key %d: %v, %v, %v", key, r.Outcome, r.Err, err)
					return
				}
				for took := int64(time.Since(began)); ; {
					most := l.longest.Load()
					if took <= most || l.longest.CompareAndSwap(most, took) {
						break
					}
				}
			}
		})
	}
	return l
}

func errorOf(r storage.Result) error {
	if r.Err == nil {
		return nil
	}
	return r.Err
}

func (l *load) end() int64 {
	close(l.stop)
	l.done.Wait()
	return l.keys.Load()
}

// seed inserts keys in bulk.
func (c *testCluster) seed(on catalog.NodeID, table *catalog.Table, first, n int64) {
	c.t.Helper()
	keys, text, offsets := make([]int64, n), []byte{}, make([]int32, 1, n+1)
	for i := range keys {
		keys[i] = first + int64(i)
		text = fmt.Append(text, "value ", keys[i])
		offsets = append(offsets, int32(len(text)))
	}
	segment, err := storage.EncodeSegment(table, []*columnar.Batch{{Len: int(n), Cols: []*columnar.Vector{
		{Type: catalog.BigInt, Len: int(n), Data: columnar.Bytes(keys)}, {Type: catalog.Text, Len: int(n), Data: text, Offsets: offsets},
	}}})
	if err != nil {
		c.t.Fatal(err)
	}
	commit := storage.Commit{Txn: fmt.Sprint("seed ", first), Timestamp: c.nodes[on].Clock().Now(), Inline: segment.Parts()[0]}
	if r := c.propose(on, table.Tablets[0].ID, commit); r.Outcome != storage.Committed {
		c.t.Fatalf("%v, %v", r.Outcome, r.Err)
	}
}

// reshape asks for a split or merge.
func (c *testCluster) reshape(on catalog.NodeID, kind metastore.JobKind, at *catalog.Splitter, tablets ...catalog.TabletID) metastore.Job {
	c.t.Helper()
	reply, err := c.nodes[on].Meta().ReshapeTablets(consensustest.Context(c.t), metastore.ReshapeTablets{RequestID: uuid.NewString(), Kind: kind, Tablets: tablets, At: at})
	if err != nil {
		c.t.Fatal(err)
	}
	return *reply.Job
}

// jobEnds waits until a job is over on all running nodes.
func (c *testCluster) jobEnds(id uint64, want metastore.JobState) metastore.Job {
	c.t.Helper()
	var job metastore.Job
	for _, n := range c.nodes {
		c.eventually(n, func() bool { job, _ = n.Meta().Local().Job(id); return job.State != metastore.JobRunning }, "job %d goes on: %+v", id, &job)
	}
	if job.State != want {
		c.t.Fatalf("the job is %+v", job)
	}
	return job
}

// contents lists the keys of a table, as a node reads it, in order.
func (c *testCluster) contents(on catalog.NodeID, table catalog.TableID) (keys []int64) {
	c.t.Helper()
	n := c.nodes[on]
	t, _ := n.Meta().Local().Table(table)
	router, err := catalog.NewRouter(t)
	if err != nil {
		c.t.Fatal(err)
	}
	for i := range t.Tablets {
		id := t.Tablets[i].ID
		if err := (schedulerHost{n.Host()}).AwaitLeader(consensustest.Context(c.t), id); err != nil {
			c.t.Fatal(err)
		}
		now := c.latest(n)
		if err := n.Host().ReadAt(consensustest.Context(c.t), id, now); err != nil {
			c.t.Fatal(err)
		}
		store, ok := n.Host().Tablet(id)
		if !ok {
			c.t.Fatalf("tablet %d is not here", id)
		}
		snapshot, err := store.Snapshot(now)
		if err != nil {
			c.t.Fatal(err)
		}
		scanners, err := snapshot.Scan(storage.ScanOptions{Columns: []int{0, 1}, Parallelism: 1})
		if err != nil {
			c.t.Fatal(err)
		}
		for _, s := range scanners {
			for {
				batch, err := s.Next(consensustest.Context(c.t))
				if err != nil {
					c.t.Fatal(err)
				}
				if batch == nil {
					break
				}
				for k := range batch.Rows() {
					row := k
					if batch.Sel != nil {
						row = int(batch.Sel[k])
					}
					key := columnar.Values[int64](batch.Cols[0])[row]
					if router.RouteKey(metastoretest.Key(key)) != i {
						c.t.Fatalf("key %d is in tablet %d", key, id)
					}
					if text := string(batch.Cols[1].BytesAt(row)); text != fmt.Sprint("value ", key) {
						c.t.Fatalf("key %d has %q", key, text)
					}
					keys = append(keys, key)
				}
			}
		}
		snapshot.Release()
	}
	slices.Sort(keys)
	return keys
}

// latest is a timestamp above all that was committed anywhere.
func (c *testCluster) latest(n *Node) uint64 {
	c.t.Helper()
	var now uint64
	for _, other := range c.nodes {
		now = max(now, other.Clock().Now())
		for _, status := range other.Host().Tablets() {
			if tablet, ok := other.Host().Tablet(status.Tablet); ok {
				now = max(now, tablet.LastTimestamp())
			}
		}
	}
	if err := n.Clock().Observe(now); err != nil {
		c.t.Fatal(err)
	}
	return now
}

func wantKeys(t testing.TB, got []int64, n int64) {
	t.Helper()
	for i := range n {
		if i >= int64(len(got)) || got[i] != i {
			t.Fatalf("of %d keys there are %d, and number %d differs", n, len(got), i)
		}
	}
	if int64(len(got)) != n {
		t.Fatalf("%d keys, not %d", len(got), n)
	}
}

func hashBuckets(name string, replicas int) *catalog.Table {
	t := metastoretest.PlainTable(name, replicas)
	t.Partitioning = catalog.Partitioning{Kind: catalog.Hash, Columns: []int{0}, Buckets: 16}
	t.Tablets[0].BucketHigh = 16
	return t
}

// longestPause bounds a write's latency during a split or merge on a busy machine. A write that waits for a job to be
// aborted or restarted takes longer.
const longestPause = 10 * time.Second

// Tablets are split and merged while rows are written to them: nothing fails,
// nothing is lost or doubled, and writers hardly wait.
func TestTabletsAreReshapedUnderLoad(t *testing.T) {
	testtier.Long(t)
	for _, tc := range []struct {
		name  string
		nodes int
		table *catalog.Table
		at    *catalog.Splitter
	}{
		{"hash on one node", 1, hashBuckets("h", 1), &catalog.Splitter{Columns: []int{1}, Buckets: 16, Bucket: 5}},
		{"key range on three nodes", 3, metastoretest.PlainTable("r", 3), &catalog.Splitter{Columns: []int{1}, Key: metastoretest.Key(700)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(t, tc.nodes, nil)
			for i := range tc.nodes {
				c.start(catalog.NodeID(i + 1))
			}
			c.ready()
			table := c.create(1, tc.table)
			c.seed(1, table, 0, 500)
			writing := c.load(1, table.ID, 500)
			source := table.Tablets[0].ID
			job := c.reshape(1, metastore.JobSplit, tc.at, source)
			job = c.jobEnds(job.ID, metastore.JobDone)
			t.Logf("split: %s; the longest write took %v", job.Note, time.Duration(writing.longest.Load()))
			now, _ := c.nodes[1].Meta().Local().Table(table.ID)
			if len(now.Tablets) != 2 || now.Tablets[0].Generation != 2 || now.Version != table.Version {
				t.Fatalf("after the split the table is %+v", now)
			}
			if got := c.nodes[1].Meta().Local().Follow(source); !slices.Equal(got, metastore.TabletIDs(now.Tablets)) {
				t.Fatalf("tablet %d is followed by %v", source, got)
			}
			merge := c.reshape(1, metastore.JobMerge, nil, now.Tablets[1].ID, now.Tablets[0].ID)
			merge = c.jobEnds(merge.ID, metastore.JobDone)
			t.Logf("merge: %s; the longest write took %v", merge.Note, time.Duration(writing.longest.Load()))
			if longest := time.Duration(writing.longest.Load()); longest > longestPause {
				t.Errorf("a write took %v", longest)
			}
			n := writing.end()
			if now, _ = c.nodes[1].Meta().Local().Table(table.ID); len(now.Tablets) != 1 || now.Tablets[0].Generation != 3 {
				t.Fatalf("after the merge the table is %+v", now)
			}
			for id := range c.nodes {
				wantKeys(t, c.contents(id, table.ID), n)
			}
			// The tablet that now has a write's rows recognizes its retry, and the replaced tablets leave nothing
			// behind.
			if r, err := routed(consensustest.Context(t), c.nodes[1], table.ID, 501, false); err != nil || r.Outcome != storage.Committed {
				t.Fatalf("a repeated write: %v, %v, %v", r.Outcome, r.Err, err)
			}
			wantKeys(t, c.contents(1, table.ID), n)
			for _, node := range c.nodes {
				c.eventually(node, func() bool { return len(node.Host().Tablets()) == 1 && len(node.Host().logs.tablets()) == 1 }, "replicas of replaced tablets stay")
			}
		})
	}
}

// An open transaction postpones the seal of its tablet, and blocks no other writer.
func TestReshapeWaitsForTransactions(t *testing.T) {
	testtier.Long(t)
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	c.seed(1, table, 0, 100)
	source := table.Tablets[0].ID
	if r := c.propose(1, source, storage.Begin{Txn: "slow"}); r.Outcome != storage.Staged {
		t.Fatalf("%v, %v", r.Outcome, r.Err)
	}
	job := c.reshape(1, metastore.JobSplit, &catalog.Splitter{Columns: []int{1}, Key: metastoretest.Key(50)}, source)
	n := c.nodes[1]
	var now metastore.Job
	c.eventually(n, func() bool {
		now, _ = n.Meta().Local().Job(job.ID)
		return now.Note == "waits for transaction slow to end"
	}, "the job says %+v", &now)
	c.seed(1, table, 100, 10) // others go on
	command, err := insertOf(n, table, 110)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.propose(1, source, storage.Stage{Txn: "slow", Parts: 1, Data: command.Inline}); r.Outcome != storage.Staged {
		t.Fatalf("%v, %v", r.Outcome, r.Err)
	}
	if r := c.propose(1, source, storage.Commit{Txn: "slow", Segments: 1, Timestamp: n.Clock().Now()}); r.Outcome != storage.Committed {
		t.Fatalf("%v, %v", r.Outcome, r.Err)
	}
	c.jobEnds(job.ID, metastore.JobDone)
	wantKeys(t, c.contents(1, table.ID), 111)
	if _, err := n.Host().Propose(consensustest.Context(t), source, storage.Begin{Txn: "late"}); !errors.Is(err, ErrTabletReplaced) {
		t.Fatalf("a write to the replaced tablet: %v", err)
	}
}

// An aborted job leaves the tablet unchanged and unsealed.
func TestReshapeIsAborted(t *testing.T) {
	sealed := make(chan struct{}, 1)
	hold := make(chan struct{})
	c := newCluster(t, 1, func(cfg *NodeConfig) {
		cfg.Host.reshape = func(p scheduler.FaultPoint) {
			if p == scheduler.FaultSealed {
				select {
				case sealed <- struct{}{}:
					<-hold
				default:
				}
			}
		}
	})
	c.start(1)
	c.ready()
	table := c.create(1, hashBuckets("t", 1))
	c.seed(1, table, 0, 100)
	job := c.reshape(1, metastore.JobSplit, &catalog.Splitter{Columns: []int{1}, Buckets: 16, Bucket: 8}, table.Tablets[0].ID)
	<-sealed
	n := c.nodes[1]
	now, _ := n.Meta().Local().Job(job.ID)
	end := metastore.EndJob{RequestID: "end", ID: now.ID, Epoch: now.Epoch, From: now.Phase, State: metastore.JobDone}
	if _, err := n.Meta().EndJob(consensustest.Context(t), end); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Fatalf("ending a job that is not done: %v", err)
	}
	end.RequestID, end.State, end.Error = "abort", metastore.JobAborted, "not wanted"
	if _, err := n.Meta().EndJob(consensustest.Context(t), end); err != nil {
		t.Fatal(err)
	}
	close(hold)
	c.jobEnds(job.ID, metastore.JobAborted)
	c.seed(1, table, 100, 10)
	wantKeys(t, c.contents(1, table.ID), 110)
	c.eventually(n, func() bool { return len(n.Host().Tablets()) == 1 }, "the targets stay")
	if now, _ := n.Meta().Local().Table(table.ID); len(now.Tablets) != 1 || now.Tablets[0].ID != table.Tablets[0].ID {
		t.Fatalf("the table is %+v", now)
	}
}

// Starting a tablet again succeeds with the same descriptor, and fails with other bounds.
func TestTabletsKeepTheirBounds(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	table, other := c.create(1, hashBuckets("t", 1)), c.create(1, hashBuckets("o", 1))
	h := c.nodes[1].Host()
	tablet := table.Tablets[0]
	if err := h.StartTablet(consensustest.Context(t), table, tablet); err != nil {
		t.Fatal(err)
	}
	if err := h.StartTablet(consensustest.Context(t), other, tablet); !errors.Is(err, ErrOtherTablet) {
		t.Fatalf("of another table: %v", err)
	}
	tablet.BucketHigh--
	if err := h.StartTablet(consensustest.Context(t), table, tablet); !errors.Is(err, ErrOtherTablet) {
		t.Fatalf("with other buckets: %v", err)
	}
}
