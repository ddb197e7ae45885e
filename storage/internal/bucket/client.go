package bucket

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"slices"
	"sync"

	"skein/internal/base/alloc"
	"skein/internal/base/wire"
)

// Config configures a Client.
type Config struct {
	Backend Backend // nil if the worker has no bucket
	// CacheDir and CacheBytes are the place and the size of the disk cache. Without either, there is none.
	CacheDir   string
	CacheBytes int64
	// Room reports whether the volume can spare the space for more pages.
	Room func() bool
	// Memory bounds the bytes of the running requests, and likewise those of the answers that the disk cache has not taken.
	Memory int64
	// Charge counts that memory. A negative number releases it.
	Charge func(bytes int64)
}

// Client reads and writes the objects of one bucket. It is safe for concurrent use.
type Client struct {
	backend Backend
	disk    diskCache
	usage   usage
	fetcher fetcher

	stop context.CancelFunc
	work sync.WaitGroup
}

// Access says how one reader uses a Client.
type Access struct {
	Tally *Tally // may be nil
	// Once keeps the pages out of the disk cache.
	Once bool
}

// NewClient returns a Client, which the caller must Close.
func NewClient(cfg Config) *Client {
	c := &Client{backend: cfg.Backend}
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	c.disk.dir, c.disk.room, c.disk.extents = cfg.CacheDir, cfg.Room, map[pageKey]*list.Element{}
	c.fetcher.init(ctx, c, cfg)
	if cfg.CacheDir != "" {
		c.disk.limit = cfg.CacheBytes
		c.work.Go(func() { c.disk.load(ctx) })
	}
	return c
}

// Close ends all requests. Later reads fail unless they are cached.
func (c *Client) Close() {
	c.fetcher.mu.Lock() // No request starts from now on.
	c.stop()
	c.fetcher.mu.Unlock()
	c.work.Wait()
}

// Window returns how many bytes a scan should announce ahead at most.
func (c *Client) Window() int64 {
	if c.disk.limit < c.fetcher.memory*4 { // Pages may be evicted before their use.
		return c.fetcher.memory / 2
	}
	return c.fetcher.memory
}

// Trim frees the memory of the answers that have been unused since its last call, and up to some bytes of the disk cache.
func (c *Client) Trim(diskBytes int64) {
	c.fetcher.trim()
	if diskBytes > 0 {
		c.disk.shrinkTo(c.disk.size() - diskBytes)
	}
}

// Evict removes some objects from the disk cache. Pages that are still being fetched or loaded stay until their turn.
func (c *Client) Evict(names []string) {
	keys := make(map[uint64]bool, len(names))
	for _, name := range names {
		keys[identityOf(name).key] = true
	}
	if len(keys) > 0 {
		c.disk.removeObjects(keys)
	}
}

// Prefetch starts to fetch the pages of some ranges that are not cached, and reorders the ranges. A later Read reports any failure.
func (c *Client) Prefetch(ranges []Range, a Access) {
	slices.SortFunc(ranges, func(a, b Range) int {
		return cmp.Or(cmp.Compare(a.Object.Name, b.Object.Name), cmp.Compare(a.Offset, b.Offset))
	})
	for len(ranges) > 0 {
		n := 1
		for n < len(ranges) && ranges[n].Object == ranges[0].Object {
			n++
		}
		c.fetcher.announce(ranges[:n], a)
		ranges = ranges[n:]
	}
}

// maxPooledBytes bounds the buffers that reads keep for each other.
const maxPooledBytes = 4 << 20

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Read calls use with the verified content of a range, which use must not retain.
func (c *Client) Read(r Range, a Access, use func([]byte) error) error {
	if r.Offset < 0 || r.Size <= 0 || StoredSize(r.Offset+r.Size) > r.Object.Size {
		return fmt.Errorf("%d bytes at %d lie outside object %s: %w", r.Size, r.Offset, r.Object.Name, wire.ErrShort)
	}
	from, to := r.frames()
	buffer := buffers.Get().(*[]byte)
	if cap(*buffer) < int(to-from) {
		*buffer = alloc.Uncleared[byte](int(to - from))
	}
	if cap(*buffer) <= maxPooledBytes {
		defer buffers.Put(buffer)
	}
	stored := (*buffer)[:to-from]
	if err := c.fill(r, a, stored); err != nil {
		return err
	}
	start := r.Offset % contentBytes
	return use(contentOf(stored)[start : start+r.Size : start+r.Size])
}

// fill copies the frames of a range from the disk cache, and from requests.
func (c *Client) fill(r Range, a Access, stored []byte) error {
	id := identityOf(r.Object.Name)
	from, to := r.frames()
	first, end := r.pages()
	requests := c.fetcher.demand(r.Object, id, first, end, a)
	for page := first; page < end; {
		sources := requests[page-first:]
		n := adjacentPages(sources, page)
		offset := max(from, page*pageBytes)
		part := stored[offset-from : min(to, (page+n)*pageBytes)-from]
		if request := sources[0]; request != nil {
			if <-request.done; request.err != nil {
				return request.err
			}
			copy(part, request.data[offset-request.first*pageBytes:])
			request.buffer.removeReaders(n)
		} else if c.disk.read(id.key, part, offset) != nil || id.verify(offset, part) != nil {
			c.disk.remove(pageKey{id.key, page})
			c.fetcher.refetch(r.Object, id, page, sources[:n], a)
			continue
		}
		page += n
	}
	return nil
}

// adjacentPages returns how many pages from one on come from the same request, or from the same extent of the disk cache.
func adjacentPages(sources []*request, page int64) (n int64) {
	most := int64(len(sources))
	if sources[0] == nil {
		most = min(most, extentPages-page%extentPages)
	}
	for n < most && sources[n] == sources[0] {
		n++
	}
	return n
}

// Verify reads the first bytes of an object from the bucket itself, and checks them. pace gets the size of each request.
func (c *Client) Verify(ctx context.Context, o Object, bytes int64, pace func(context.Context, int) error) error {
	id, end := identityOf(o.Name), (min(bytes, o.Size)+pageBytes-1)/pageBytes
	for first := int64(0); first < end; first += requestPages {
		request := c.fetcher.private(o, id, first, min(first+requestPages, end))
		select {
		case <-request.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if request.err != nil {
			return request.err
		}
		if err := pace(ctx, len(request.data)); err != nil {
			return err
		}
	}
	return nil
}
