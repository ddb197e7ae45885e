package chunks

import (
	"sync/atomic"

	"skein/internal/base/usage"
	"skein/storage/internal/bucket"
	"skein/storage/internal/cache"
	"skein/storage/internal/segment"
)

// Tally counts where the reads of one scan have found the pieces of segments. A piece is a whole column, a block or a run of
// blocks, or a part of an index or of the metadata. It is safe for concurrent use.
type Tally struct {
	CacheHits, StoreReads atomic.Uint64
	Bucket                bucket.Tally
}

// Counting returns a copy of the Reader that counts its reads in t.
func (r *Reader) Counting(t *Tally) Reader {
	out := *r
	out.tally = t
	return out
}

// meter returns the Meter of the scan's statement, or nil.
func (r *Reader) meter() *usage.Meter {
	if r.tally == nil {
		return nil
	}
	return r.tally.Bucket.Meter
}

// CountScanned adds the ScannedBytes of some rows to the Meter of the scan's statement.
func (r *Reader) CountScanned(meta *segment.Meta, columns []int, rows int) {
	if m := r.meter(); m != nil {
		m.Scan(r.ScannedBytes(meta, columns, rows))
	}
}

// countHit counts a piece that came from the cache.
func (r *Reader) countHit() {
	if r.tally != nil {
		r.tally.CacheHits.Add(1)
	}
}

// countRead counts a piece that is fetched from the store.
func (r *Reader) countRead() {
	if r.tally != nil {
		r.tally.StoreReads.Add(1)
	}
}

// cached is cache.Cache.Get.
func (r *Reader) cached(k cache.Key, load func() (any, int64, error)) (any, error) {
	loaded := false
	v, err := r.store.Cache().Get(k, func() (any, int64, error) {
		loaded = true
		return load()
	})
	if !loaded {
		r.countHit()
	}
	return v, err
}

// ifCached is cache.Cache.Peek for a caller that uses the value.
func (r *Reader) ifCached(k cache.Key) (any, bool) {
	v, ok := r.store.Cache().Peek(k)
	if ok {
		r.countHit()
	}
	return v, ok
}

// ifCached is cache.Scan.Peek.
func (s *Source) ifCached(k cache.Key) any {
	v := s.scan.Cache.Peek(k)
	if v != nil {
		s.r.countHit()
	}
	return v
}
