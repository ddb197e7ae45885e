package bucket

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// maxRunning bounds the concurrent requests, and requestPages the size of each. One tenant's month of daily objects
	// takes over a hundred small ones.
	maxRunning, requestPages = 128, 32
	// A request also fetches up to gapPages that nobody needs, if that saves another request.
	gapPages = 4
	// maxAnnounced bounds the requests that wait to start, and that no reader waits for yet.
	maxAnnounced = 4096
	// runningBytesPerCore bounds the running requests by what a core decodes during one of them. More would only take memory.
	runningBytesPerCore = 16 << 20
)

// request fetches the pages [first, end) of an object. done is closed once data or err is set.
type request struct {
	object     Object
	id         identity
	first, end int64

	done chan struct{}
	data []byte
	err  error
	// buffer holds data. See answer.go.
	buffer answerBuffer

	// The fetcher's mutex guards these.
	state    requestState
	failures int
	used     bool // since the last trim
	retained bool
	access   Access
}

type requestState uint8

const (
	announced requestState = iota // waits for its start, behind all that are demanded
	demanded                      // waits for its start, and a reader waits for it
	started
)

func (r *request) bytes() int64 { return min(r.end*pageBytes, r.object.Size) - r.first*pageBytes }

// fetcher decides which pages to request, and when. attempt.go runs the requests.
type fetcher struct {
	client *Client
	ctx    context.Context // ends with the client
	memory int64
	charge func(int64)

	mu sync.Mutex
	// byPage has the requests that are waiting, running or retained.
	byPage map[pageKey]*request
	// A request that a reader has come to wait for stays in ahead too, and is passed over there.
	urgent, ahead []*request

	running, limit int // limit falls when requests time out, because a slow link may be the cause
	runningBytes   int64
	mostBytes      int64 // of runningBytes

	retained      []*request // finished, and not in the disk cache; the oldest first
	retainedBytes int64

	outage   error // why requests fail at once until retryAt
	retryAt  time.Time
	patience time.Duration // see requestTimeout
}

func (f *fetcher) init(ctx context.Context, c *Client, cfg Config) {
	f.client, f.ctx, f.memory, f.charge = c, ctx, max(cfg.Memory, 2*requestPages*pageBytes), cfg.Charge
	f.byPage, f.limit, f.patience = map[pageKey]*request{}, maxRunning, requestTimeout
	f.mostBytes = min(f.memory, runningBytesPerCore*int64(runtime.GOMAXPROCS(0)))
}

// announce requests the missing pages of ascending ranges of one object.
func (f *fetcher) announce(ranges []Range, a Access) {
	o, id := ranges[0].Object, identityOf(ranges[0].Object.Name)
	f.mu.Lock()
	defer f.mu.Unlock()
	var last *request
	var next int64 // the first page that has not been looked at
	for _, r := range ranges {
		first, end := r.pages()
		for page := max(first, next); page < end && len(f.ahead) < maxAnnounced; page++ {
			switch k := (pageKey{id.key, page}); {
			case f.client.disk.touch(k):
				f.countHit(a)
			case f.byPage[k] == nil:
				last = f.add(last, o, id, page, a, announced)
			default:
				f.share(f.byPage[k], a)
			}
		}
		next = max(next, end)
	}
	f.startRequests()
}

// demand returns the request for each of some pages, or nil for one in the disk cache.
func (f *fetcher) demand(o Object, id identity, first, end int64, a Access) []*request {
	requests := make([]*request, end-first)
	f.findRequests(o, id, first, requests, a, f.client.disk.touch)
	return requests
}

// refetch sets the requests of the pages from first on, which the disk cache has failed to deliver.
func (f *fetcher) refetch(o Object, id identity, first int64, requests []*request, a Access) {
	f.findRequests(o, id, first, requests, a, func(pageKey) bool { return false })
}

// findRequests sets the request of each page from first on that is not cached, and starts the missing ones.
// The caller becomes a reader of a request's buffer for each page.
func (f *fetcher) findRequests(o Object, id identity, first int64, requests []*request, a Access, cached func(pageKey) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var last *request
	for i := range requests {
		k := pageKey{id.key, first + int64(i)}
		r := f.byPage[k]
		if r == nil && cached(k) {
			continue
		}
		if r == nil {
			last = f.add(last, o, id, k.page, a, demanded)
			r = last
		}
		f.share(r, a)
		f.hasten(r)
		r.buffer.addReader()
		requests[i] = r
	}
	f.startRequests()
}

// private returns a request whose pages neither come from a cache nor go into one.
func (f *fetcher) private(o Object, id identity, first, end int64) *request {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := &request{object: o, id: id, first: first, end: end, done: make(chan struct{})}
	f.hasten(r)
	f.startRequests()
	return r
}

// share lets the answer of a request into the disk cache, if a further reader wants that.
func (f *fetcher) share(r *request, a Access) {
	if a.Once || !r.access.Once {
		return
	}
	r.access.Once = false
	if r.retained && f.ctx.Err() == nil {
		f.client.work.Go(func() { f.save(r) })
	}
}

// hasten notes that a reader waits for a request.
func (f *fetcher) hasten(r *request) {
	r.used = true
	if r.state == announced {
		r.state, f.urgent = demanded, append(f.urgent, r)
	}
}

// add returns a request that has a page: last if that can be extended, or else a new one. last is nil or has not started.
func (f *fetcher) add(last *request, o Object, id identity, page int64, a Access, state requestState) *request {
	r := last
	if r == nil || page-r.end > gapPages || page-r.first >= requestPages {
		r = &request{object: o, id: id, first: page, end: page, access: a, state: state, done: make(chan struct{})}
		if state == demanded {
			f.urgent = append(f.urgent, r)
		} else {
			f.ahead = append(f.ahead, r)
		}
		if a.Tally != nil {
			a.Tally.Requests.Add(1)
		}
	}
	before := max(r.bytes(), 0)
	for ; r.end <= page; r.end++ {
		if k := (pageKey{id.key, r.end}); f.byPage[k] == nil && (r.end == page || !f.client.disk.touch(k)) {
			f.byPage[k] = r
		}
	}
	if f.client.usage.misses.Add(1); a.Tally != nil {
		a.Tally.Bytes.Add(uint64(r.bytes() - before))
		a.Tally.Meter.Fetch(r.bytes() - before)
	}
	return r
}

func (f *fetcher) countHit(a Access) {
	if f.client.usage.hits.Add(1); a.Tally != nil {
		a.Tally.CacheHits.Add(1)
	}
}

// startRequests starts as many waiting requests as the bounds allow. In an outage it fails them all.
func (f *fetcher) startRequests() {
	for refusal := f.refusal(); refusal != nil || f.running < f.limit && f.runningBytes < f.mostBytes; {
		r := f.takeWaiting()
		if r == nil {
			return
		}
		r.state = started
		if refusal != nil {
			f.fail(r, unavailable("read", r.object.Name, refusal))
			continue
		}
		f.running, f.runningBytes = f.running+1, f.runningBytes+r.bytes()
		f.charge(r.bytes())
		f.client.work.Go(func() { f.run(r) })
	}
}

// refusal returns why no request may start now, or nil.
func (f *fetcher) refusal() error {
	switch {
	case f.client.backend == nil:
		return errNoBucket
	case f.outage != nil && time.Now().Before(f.retryAt):
		return f.outage
	}
	return f.ctx.Err()
}

func (f *fetcher) takeWaiting() (r *request) {
	for _, queue := range [...]*[]*request{&f.urgent, &f.ahead} {
		for len(*queue) > 0 {
			r, (*queue)[0] = (*queue)[0], nil
			*queue = (*queue)[1:]
			if r.state != started {
				return r
			}
		}
	}
	return nil
}

func (f *fetcher) fail(r *request, err error) {
	f.forget(r)
	r.err = err
	close(r.done)
}

// ownPages lists the pages that readers find through a request.
func (f *fetcher) ownPages(r *request) (keys []pageKey) {
	for page := r.first; page < r.end; page++ {
		if k := (pageKey{r.id.key, page}); f.byPage[k] == r {
			keys = append(keys, k)
		}
	}
	return keys
}

func (f *fetcher) forget(r *request) {
	for _, k := range f.ownPages(r) {
		delete(f.byPage, k)
	}
}

// retain keeps the answer of a request in memory, in place of the oldest ones.
func (f *fetcher) retain(r *request) {
	r.used, r.retained = true, true
	f.retained, f.retainedBytes = append(f.retained, r), f.retainedBytes+r.bytes()
	f.charge(r.bytes())
	for f.retainedBytes > f.memory {
		f.release(f.retained[0])
		f.retained = slices.Delete(f.retained, 0, 1)
	}
}

func (f *fetcher) release(r *request) {
	f.forget(r)
	f.retainedBytes -= r.bytes()
	f.charge(-r.bytes())
}

// trim releases the retained answers that have been unused since its last call.
func (f *fetcher) trim() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.retained = slices.DeleteFunc(f.retained, func(r *request) bool {
		unused := !r.used
		r.used = false
		if unused {
			f.release(r)
		}
		return unused
	})
}
