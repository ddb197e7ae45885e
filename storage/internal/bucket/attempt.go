package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"skein/internal/base/wire"
)

const (
	// requestTimeout ends an attempt. A request has maxAttempts, of which two may time out.
	requestTimeout, maxAttempts = 5 * time.Second, 4
	// retryPause doubles with each attempt.
	retryPause = 40 * time.Millisecond
	// After a request has failed for good, the others fail at once for outagePause.
	outagePause = time.Second
)

var errTimeout = errors.New("the bucket has not answered")

// run makes one attempt at a request that has started.
func (f *fetcher) run(r *request) {
	data, err := f.attempt(r)
	cached := false
	if err == nil {
		r.data = data
		close(r.done)
		cached = f.save(r)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.runningBytes = f.running-1, f.runningBytes-r.bytes()
	f.charge(-r.bytes())
	switch {
	case err != nil:
		f.retryOrFail(r, err)
	case cached:
		f.forget(r)
		r.buffer.retire()
	default:
		f.retain(r)
	}
	if err == nil {
		f.limit = min(f.limit+1, maxRunning)
	}
	f.startRequests()
}

// attempt returns the verified pages of a request.
func (f *fetcher) attempt(r *request) ([]byte, error) {
	if r.failures > 0 {
		select {
		case <-time.After(retryPause << min(r.failures-1, maxAttempts)):
		case <-f.ctx.Done():
		}
	}
	ctx, cancel := context.WithTimeout(f.ctx, f.patience)
	defer cancel()
	data, offset := r.buffer.take(r.bytes()), r.first*pageBytes
	switch err := f.client.backend.ReadAt(ctx, r.object.Name, data, offset); {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, fmt.Errorf("%w within %s", errTimeout, f.patience)
	case err != nil:
		return nil, err
	}
	f.client.usage.read(len(data))
	return data, r.id.verify(offset, data)
}

// save writes the pages of a finished request to the disk cache, and reports whether that has them all.
func (f *fetcher) save(r *request) bool {
	f.mu.Lock()
	pages, once := f.ownPages(r), r.access.Once
	f.mu.Unlock()
	for len(pages) > 0 {
		n := 1
		for n < len(pages) && pages[n].page == pages[n-1].page+1 && pages[n].extent() == pages[0].extent() {
			n++
		}
		start := (pages[0].page - r.first) * pageBytes
		if once || !f.client.disk.write(pages[0], r.data[start:min(start+int64(n)*pageBytes, r.bytes())]) {
			return false
		}
		pages = pages[n:]
	}
	return true
}

// retryOrFail handles a failed attempt. The bytes may have been damaged on their way, so a wrong checksum gets another one too.
func (f *fetcher) retryOrFail(r *request, cause error) {
	missing, damaged := errors.Is(cause, fs.ErrNotExist), errors.Is(cause, wire.ErrChecksum)
	r.failures++
	if errors.Is(cause, errTimeout) {
		f.limit = max(f.limit/2, 1)
	}
	if errors.Is(cause, errTimeout) || damaged {
		r.failures++
	}
	switch {
	case !missing && r.failures < maxAttempts:
		r.state, f.urgent = demanded, append(f.urgent, r)
	case missing || damaged:
		f.client.usage.failures.Add(1)
		f.fail(r, lost(r.object.Name, cause))
	default:
		f.outage, f.retryAt = fmt.Errorf("another request has just failed: %w", failure{cause}), time.Now().Add(outagePause)
		f.fail(r, f.client.usage.failed(unavailable("read", r.object.Name, cause), cause))
	}
}
