package bucket

import (
	"context"
	"errors"
	"sync/atomic"

	metering "skein/internal/base/usage"
)

// Usage describes the work of a Client since its start.
type Usage struct {
	Requests, FailedRequests, ReadBytes, Uploads, UploadedBytes uint64
	// CacheHits and CacheMisses count the pages that readers have announced or missed.
	CacheHits, CacheMisses uint64
	CacheBytes             int64
	// Failure is the error of the last request, unless one has succeeded since. A lost object does not count.
	Failure error
}

// Tally counts the reads of one scan. It is safe for concurrent use.
type Tally struct {
	Requests, Bytes, CacheHits atomic.Uint64
	// Meter, which may be nil, counts the bytes for the scan's statement.
	Meter *metering.Meter
}

type usage struct {
	requests, failures, readBytes, uploads, uploadedBytes, hits, misses atomic.Uint64

	failure atomic.Pointer[error]
}

func (u *usage) read(bytes int) {
	u.requests.Add(1)
	u.readBytes.Add(uint64(bytes))
	u.failure.Store(nil)
}

func (u *usage) uploaded(bytes int64) {
	u.uploads.Add(1)
	u.uploadedBytes.Add(uint64(bytes))
	u.failure.Store(nil)
}

// failed returns err. It records it, unless the caller has canceled the request.
func (u *usage) failed(err, cause error) error {
	if !errors.Is(cause, context.Canceled) {
		u.requests.Add(1)
		u.failures.Add(1)
		u.failure.Store(&err)
	}
	return err
}

// Usage returns the client's counters.
func (c *Client) Usage() Usage {
	u := &c.usage
	out := Usage{
		Requests: u.requests.Load(), FailedRequests: u.failures.Load(), ReadBytes: u.readBytes.Load(),
		Uploads: u.uploads.Load(), UploadedBytes: u.uploadedBytes.Load(),
		CacheHits: u.hits.Load(), CacheMisses: u.misses.Load(), CacheBytes: c.disk.size(),
	}
	if err := u.failure.Load(); err != nil {
		out.Failure = *err
	}
	return out
}
