package follow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

const (
	testInterval = 10 * time.Second
	holdLifetime = 10 * time.Minute
)

// fakeCluster has a history_retention of 0: it discards at once what the last poll does not hold.
type fakeCluster struct {
	t      *testing.T
	folder string

	// busy says that table 1 is written all the time.
	busy bool
	// dropped is the moment at which it is dropped, or 0.
	dropped int64
	// read runs before each batch of a read, and reports whether there is one.
	read func(ctx context.Context, batch int) (bool, error)

	mu       sync.Mutex
	baseTime time.Duration
	baseErr  error
	horizon  int64
	polled   time.Time
	log      []string
}

// simulate runs a test on a fake clock, with a follower that has its first base backup.
func simulate(t *testing.T, test func(*testing.T, *fakeCluster, *follower)) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{t: t, folder: filepath.Join(t.TempDir(), "location"), read: slowRead(1, 0), polled: time.Now()}
		f := c.follower("")
		c.run(3*testInterval, f)
		c.expectLogged("following from", 1)
		test(t, c, f)
	})
}

// timelessStore reads a new file without sleeping until the real clock ticks, which would move the fake one at random.
type timelessStore struct {
	*backupstore.Store
	folder string
}

func (s timelessStore) Read(ctx context.Context, name string) ([]byte, error) {
	if text, err := os.ReadFile(filepath.Join(s.folder, name)); err == nil {
		return text, nil
	}
	return s.Store.Read(ctx, name)
}

func (s timelessStore) WriteNew(ctx context.Context, name string, text []byte) error {
	if _, err := s.Read(ctx, name); err == nil {
		return sqlstate.New(sqlstate.DuplicateFile, "%s exists", name)
	}
	return s.Store.WriteNew(ctx, name, text)
}

func now() int64 { return time.Now().UnixMicro() }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}

func slowRead(batches int, pause time.Duration) func(context.Context, int) (bool, error) {
	return func(ctx context.Context, batch int) (bool, error) { return batch < batches, sleep(ctx, pause) }
}

func (c *fakeCluster) check(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *fakeCluster) follower(fingerprint string) *follower {
	f := &follower{Options: Options{Interval: testInterval, BaseEvery: 1000 * time.Hour}, metrics: newMetrics()}
	f.Backup = backup.Options{Location: c.folder, Jobs: 1, Out: io.Discard, Status: io.Discard, Quiet: true}
	f.Log = func(line string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.log = append(c.log, line)
	}
	f.source = &source{calls: c, metrics: f.metrics, session: &client.Client{}}
	f.metrics.setClock(now())
	store, err := f.Backup.OpenStore(true)
	c.check(err)
	c.t.Cleanup(func() {
		f.maintenance.cancel()
		store.Close()
	})
	f.store, f.chain.log, f.chain.cluster, f.chain.fingerprint = store, archive.Open(timelessStore{store, c.folder}), "c", fingerprint
	tail, err := f.chain.log.Tail(c.t.Context())
	c.check(err)
	f.setTail(tail)
	return f
}

// step is one turn of a follower's loop, after an interval. It skips pruning, which opens a store of its own.
func (c *fakeCluster) step(f *follower) error {
	time.Sleep(testInterval)
	synctest.Wait()
	if len(f.maintenance.done) > 0 {
		c.check(f.finish(<-f.maintenance.done))
	}
	f.maintenance.owesPruning, f.maintenance.nextPruning = false, time.Now().Add(1000*time.Hour)
	_, err := f.advance(c.t.Context())
	f.chain.stale = f.chain.stale || err != nil
	synctest.Wait()
	return err
}

// run lets followers take turns, which must succeed.
func (c *fakeCluster) run(d time.Duration, followers ...*follower) {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < d; {
		for _, f := range followers {
			c.check(c.step(f))
		}
	}
}

func (c *fakeCluster) expectLogged(text string, times int) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if log := strings.Join(c.log, "\n"); strings.Count(log, text) != times {
		c.t.Fatalf("the log does not have %q %d times:\n%s", text, times, log)
	}
}

func (c *fakeCluster) expectHistory(moment int64, want bool) {
	if c.t.Helper(); c.has(moment) != want {
		c.t.Fatalf("the cluster has the history of %s ago: %t", time.Since(time.UnixMicro(moment)), !want)
	}
}

func (c *fakeCluster) has(moment int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return moment >= c.horizon && time.Since(c.polled) < holdLifetime
}

// startBase makes f begin a base backup, and returns its moment. From now on, each base takes d and ends with err.
func (c *fakeCluster) startBase(f *follower, d time.Duration, err error) int64 {
	c.t.Helper()
	c.mu.Lock()
	c.baseTime, c.baseErr, f.NewBase = d, err, true
	c.mu.Unlock()
	if c.check(c.step(f)); f.maintenance.base == 0 {
		c.t.Fatal("no base backup has begun")
	}
	return f.maintenance.base
}

func (c *fakeCluster) poll(_ context.Context, _ *client.Client, body []byte) ([]byte, error) {
	var r archiveproto.Request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Hold < 0 || time.Since(c.polled) >= holdLifetime {
		c.horizon = now()
	}
	c.horizon, c.polled = max(c.horizon, cmp.Or(r.Hold, r.After)), time.Now()
	reply := archiveproto.Reply{Now: now(), UpTo: min(now(), cmp.Or(r.Until, now()))}
	if r.WantCatalog {
		reply.Catalog = initialCatalog()
	}
	if r.After < c.dropped && c.dropped <= reply.UpTo {
		reply.Versions = []archiveproto.Version{{At: c.dropped}}
		reply.Versions[0].Tables.Dropped = ids{1}
	}
	if c.busy {
		reply.Written = ids{1}
	}
	return json.Marshal(reply)
}

func (c *fakeCluster) takeBase(ctx context.Context, o backup.Options, _ *metastore.MetaSnapshot, place backup.Chain) (string, error) {
	c.mu.Lock()
	d, failure := c.baseTime, c.baseErr
	c.mu.Unlock()
	if err := cmp.Or(sleep(ctx, d), failure); err != nil {
		return "", err
	}
	if !c.has(place.Moment) {
		return "", sqlstate.New(sqlstate.ObjectNotInState, "the history is gone")
	}
	store, err := o.OpenStore(true)
	if err != nil {
		return "", err
	}
	defer store.Close()
	base, text := archive.Base{Manifest: fmt.Sprintf("manifest-%d.json", place.Moment), Chain: place.ID, Moment: place.Moment, Next: place.NextRecord}, []byte("{}")
	return base.Manifest, cmp.Or(o.Confirm(ctx, nil), store.WriteNew(ctx, base.Manifest, text), archive.Open(store).AddBase(ctx, base, text))
}

func (c *fakeCluster) query(ctx context.Context, _ *client.Client, _ string) (batches, error) {
	return &fakeResult{ctx: ctx, cluster: c}, nil
}

type fakeResult struct {
	ctx     context.Context
	cluster *fakeCluster
	sent    int
}

func (r *fakeResult) Next() (arrow.RecordBatch, error) {
	if more, err := r.cluster.read(r.ctx, r.sent); !more || err != nil {
		return nil, err
	}
	r.sent++
	kinds := array.NewStringBuilder(memory.DefaultAllocator)
	kinds.Append("insert")
	return array.NewRecordBatch(arrow.NewSchema([]arrow.Field{{Name: "_change", Type: kinds.Type()}}, nil), []arrow.Array{kinds.NewArray()}, 1), nil
}

func (*fakeResult) Close() {}
