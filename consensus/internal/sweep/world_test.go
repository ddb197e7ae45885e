package sweep

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// This file has a bucket and clusters in memory, with tablets whose replicas lag.

// guard is a protection that a world can defeat, by hiding from the sweeper what it relies on.
type guard string

const (
	claimFence   guard = "the claim's number"
	readers      guard = "open snapshots"
	allAnswers   guard = "missing answers"
	ownMarkers   guard = "the markers of others"
	conflictFile guard = "the conflict marker"
	uploadChecks guard = "the checks around uploads"
	pins         guard = "pins"
	suspension   guard = "the suspension after a recovery"
	delay        guard = "the delay"
)

var errFailed = errors.New("the request has failed")

var nodes = []catalog.NodeID{1, 2, 3}

type world struct {
	random   *rand.Rand
	without  guard
	objects  map[string][]byte
	damaged  map[string]bool
	verified map[string]int
	clusters []*cluster
	// pause is called around each request, and fails it by returning false.
	pause func() bool
	// removing is called before an object is deleted.
	removing func(by *cluster, name string)
}

func newWorld(seed uint64) *world {
	return &world{
		random: rand.New(rand.NewPCG(seed, 0)), objects: map[string][]byte{}, damaged: map[string]bool{}, verified: map[string]int{},
		pause: func() bool { return true }, removing: func(*cluster, string) {},
	}
}

// request runs f, unless the request is lost. Its answer may be lost too.
func (w *world) request(f func() error) error {
	if !w.pause() {
		return errFailed
	}
	if err := f(); w.pause() {
		return err
	}
	return errFailed
}

const objectSize = 4

// entry is the state of a tablet after a log entry.
type entry struct {
	named []string
	claim uint64
	open  string // the object of the open claim
}

type tablet struct {
	log     []entry
	applied map[catalog.NodeID]int
	reading map[catalog.NodeID][]string // the objects of open snapshots
	gone    bool                        // from the metadata; its replicas remain while they are read
}

func (t *tablet) last() entry { return t.log[len(t.log)-1] }

// append commits an entry, which only the first replica has applied.
func (t *tablet) append(e entry) {
	t.log = append(t.log, e)
	t.applied[slices.Min(slices.Collect(maps.Keys(t.applied)))] = len(t.log) - 1
}

func (t *tablet) catchUp() {
	for node := range t.applied {
		t.applied[node] = len(t.log) - 1
	}
	clear(t.reading)
}

// cluster is one copy of a cluster's data directories.
type cluster struct {
	*world
	id      string
	state   sweepstate.State
	tablets map[catalog.TabletID]*tablet
	next    catalog.TabletID
	down    catalog.NodeID
	running bool
	// life ends with a recovery or a stop, after which the actors that remain reach only the bucket.
	life    int
	excused map[string]bool // what a copy has inherited without a pin
	lost    []string        // what a recovery has given up
	uploads []storage.Bucket
}

func (w *world) newCluster(id string) *cluster {
	c := &cluster{world: w, id: id, tablets: map[catalog.TabletID]*tablet{}, next: 100, running: true, excused: map[string]bool{}}
	if w.without == uploadChecks {
		c.state.Epoch = 1 // Otherwise no round would run.
	}
	w.clusters = append(w.clusters, c)
	return c
}

// clone copies the data directories. The copy is not running.
func (c *cluster) clone() *cluster {
	copied := c.newCluster(c.id)
	copied.state, copied.next, copied.running = c.state, c.next, false
	for id, t := range c.tablets {
		if !t.gone {
			copied.tablets[id] = &tablet{slices.Clone(t.log), maps.Clone(t.applied), map[catalog.NodeID][]string{}, false}
		}
	}
	return copied
}

func (c *cluster) addTablet() catalog.TabletID {
	c.tablets[c.next] = &tablet{log: []entry{{}}, applied: map[catalog.NodeID]int{1: 0, 2: 0}, reading: map[catalog.NodeID][]string{}}
	c.next++
	return c.next - 1
}

func (c *cluster) live() []catalog.TabletID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.tablets)), func(id catalog.TabletID) bool { return c.tablets[id].gone })
}

// needs returns the objects that a log names, or that a replica reads.
func (c *cluster) needs() (names []string) {
	for _, id := range slices.Sorted(maps.Keys(c.tablets)) {
		t := c.tablets[id]
		for _, node := range nodes {
			names = append(names, t.reading[node]...)
		}
		if !t.gone {
			names = append(names, t.last().named...)
		}
	}
	return names
}

// cool claims a span, uploads its object, and names that if the claim is still open. It returns the name then.
func (c *cluster) cool(id catalog.TabletID) string {
	t, life := c.tablets[id], c.life
	claimed := t.last()
	claimed.claim++
	claimed.open = fmt.Sprintf("%s/1/%d/%d-%016x", c.id, id, claimed.claim, c.random.Uint64())
	t.append(claimed)
	for len(c.uploads) < len(nodes) { // An actor must not wait for the lock of a paused one, so each takes a worker.
		var bucket storage.Bucket = process{c, life}
		if c.without != uploadChecks {
			bucket = CheckedUploads(bucket, c.sweeper().Check)
		}
		c.uploads = append(c.uploads, bucket)
	}
	bucket := c.uploads[0]
	c.uploads = c.uploads[1:]
	upload, err := bucket.Create(context.Background(), claimed.open)
	if err == nil {
		err = upload.Commit()
	}
	if life == c.life {
		c.uploads = slices.Insert(c.uploads, 0, bucket)
	}
	if err == nil && c.pause() && life == c.life && !t.gone && t.last().open == claimed.open {
		t.append(entry{named: append(slices.Clip(t.last().named), claimed.open), claim: claimed.claim})
		return claimed.open
	}
	return ""
}

// release brings back all rows of a tablet but those of its first objects, and voids its claim.
func (c *cluster) release(id catalog.TabletID, keep int) {
	e := c.tablets[id].last()
	c.tablets[id].append(entry{named: e.named[:min(keep, len(e.named))], claim: e.claim})
}

func (c *cluster) restart() { c.life, c.uploads = c.life+1, nil }

func (c *cluster) sweeper() *Sweeper {
	p := process{c, c.life}
	return &Sweeper{
		Cluster: c.id, Bucket: p, Meta: p, Workers: p, Log: slog.New(slog.DiscardHandler), Parallel: 1, Deleted: new(atomic.Uint64),
		Token: func() string { return fmt.Sprintf("%x", c.random.Uint64()) },
	}
}

// process implements the interfaces of a Sweeper, and storage.Bucket.
type process struct {
	*cluster
	born int
}

func (p process) internal(f func() error) error {
	return p.request(func() error {
		if p.born != p.life {
			return errFailed
		}
		return f()
	})
}

// Walk takes a request for each page.
func (p process) Walk(_ context.Context, prefix string, visit func(string, int64) error) error {
	const pageSize = 24
	for after := ""; ; {
		var page []string
		var sizes []int64
		err := p.request(func() error {
			for name := range p.objects {
				if strings.HasPrefix(name, prefix) && name > after && !p.hidden(name) {
					page = append(page, name)
				}
			}
			slices.Sort(page)
			page = page[:min(len(page), pageSize)]
			for _, name := range page {
				sizes = append(sizes, int64(len(p.objects[name])))
			}
			return nil
		})
		for i := 0; err == nil && i < len(page); i++ {
			err, after = visit(page[i], sizes[i]), page[i]
		}
		if err != nil || len(page) < pageSize {
			return err
		}
	}
}

func (p process) hidden(name string) bool {
	switch p.without {
	case ownMarkers:
		own := func(m sweepstate.Marker) bool { return strings.HasSuffix(name, "-"+m.Token) }
		return strings.Contains(name, "/markers/0") && !own(p.state.Confirmed) && !slices.ContainsFunc(p.state.Pending, own)
	case conflictFile:
		return strings.HasSuffix(name, "/conflict")
	case pins:
		return strings.Contains(name, "/pins/")
	}
	return false
}

func (p process) Read(_ context.Context, name string) (data []byte, _ error) {
	err := p.request(func() error {
		var ok bool
		if data, ok = p.objects[name]; !ok {
			return fs.ErrNotExist
		}
		return nil
	})
	return data, err
}

func (p process) Write(_ context.Context, name string, data []byte) error {
	return p.request(func() error { p.objects[name] = data; return nil })
}

func (p process) Remove(_ context.Context, name string) error {
	return p.request(func() error {
		p.removing(p.cluster, name)
		delete(p.objects, name)
		return nil
	})
}

func (p process) ReadAt(context.Context, string, []byte, int64) error { return errors.ErrUnsupported }

func (p process) Create(_ context.Context, name string) (storage.BucketUpload, error) {
	return upload{p, name}, nil
}

type upload struct {
	by   process
	name string
}

func (u upload) Write(p []byte) (int, error) { return len(p), nil }
func (u upload) Abort()                      {}
func (u upload) Commit() error {
	return u.by.Write(context.Background(), u.name, make([]byte, objectSize))
}

func (p process) State(ctx context.Context) (sweepstate.State, error) {
	return p.Update(ctx, sweepstate.Update{})
}

func (p process) Update(_ context.Context, u sweepstate.Update) (state sweepstate.State, _ error) {
	err := p.internal(func() error {
		p.state = p.state.Apply(u)
		state = p.state
		return nil
	})
	return state, err
}

func (p process) Layout(context.Context) (layout Layout, _ error) {
	err := p.internal(func() error {
		layout = Layout{Workers: nodes, Tablets: map[catalog.TabletID][]catalog.NodeID{}, NextTablet: p.next}
		for _, id := range p.live() {
			layout.Tablets[id] = slices.Sorted(maps.Keys(p.tablets[id].applied))
		}
		return nil
	})
	return layout, err
}

func (p process) Send(_ context.Context, to catalog.NodeID, request consistency.Request) (reply consistency.Reply, _ error) {
	err := p.internal(func() error {
		if to == p.down && p.without != allAnswers {
			return errFailed
		}
		if request.Step == consistency.VerifyObject {
			p.verified[request.Object.Name]++
			reply.Status = consistency.Consistent
			if p.damaged[request.Object.Name] {
				reply.Status = consistency.Corrupt
			}
			return nil
		}
		reply.Objects = Page(func(yield func(catalog.TabletID, storage.Objects) bool) {
			for _, id := range slices.Sorted(maps.Keys(p.tablets)) {
				if objects, here := p.objectsOf(p.tablets[id], to); here && id >= request.Object.Tablet && !yield(id, objects) {
					return
				}
			}
		}, request.Object, 3)
		return nil
	})
	return reply, err
}

func (p process) objectsOf(t *tablet, node catalog.NodeID) (o storage.Objects, here bool) {
	at, here := t.applied[node]
	e := t.log[at]
	o.Settled = e.claim
	if p.without == claimFence {
		o.Settled = math.MaxUint64
	}
	if node == p.down { // Without the guard allAnswers, silence counts as an empty answer.
		return o, here
	}
	for _, name := range e.named {
		o.Named = append(o.Named, storage.Object{Name: name, Size: objectSize})
	}
	if o.Held = slices.Clone(e.named); e.open != "" {
		o.Held = append(o.Held, e.open)
	}
	if p.without != readers {
		o.Held = append(o.Held, t.reading[node]...)
	}
	return o, here
}
