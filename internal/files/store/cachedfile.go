package store

import (
	"context"
	"io"
	"net"
	"time"

	"skein/internal/files/source"
)

const (
	// One range may take 1/rangeShare of the cache. A larger range is not cached.
	rangeShare = 4
	// One reader may prefetch 1/prefetchShare of the cache, and at most maxPrefetchBytes.
	prefetchShare    = 32
	maxPrefetchBytes = 16 << 20
)

// snapshotCache is a Cache as the reader of one snapshot uses it.
type snapshotCache struct {
	*Cache
	snapshot string
}

// Cached returns the store in which OpenFile reads the objects that have an ETag through a cache.
// Stores with the same snapshot must have the same rights, and name only objects that do not change.
// They share the result of Stat for some minutes, unless snapshot is empty.
func (s *Store) Cached(c *Cache, snapshot string) *Store {
	if s == nil {
		return nil
	}
	cached := *s
	cached.cache = &snapshotCache{c, snapshot}
	return &cached
}

// OpenFile is Stat followed by File. See Cached.
func (s *Store) OpenFile(ctx context.Context, name string) (source.File, error) {
	url, err := s.Resolve(name)
	if err != nil {
		return nil, err
	}
	if s.cache == nil || !IsObject(url) {
		e, err := s.Stat(ctx, name)
		if err != nil {
			return nil, err
		}
		return s.File(e)
	}
	key := versionKey{s.cache.snapshot, url}
	e, known := s.cache.version(key, time.Now())
	if !known {
		if e, err = s.Stat(ctx, name); err != nil {
			return nil, err
		}
		if key.snapshot != "" && e.Version != "" {
			s.cache.putVersion(key, e, time.Now())
		}
	}
	file, err := s.File(e)
	if err != nil || e.Version == "" {
		return file, err
	}
	return &cachedFile{file, e, key, s.cache.Cache}, nil
}

// cachedFile is an object that is read through a Cache.
type cachedFile struct {
	source.File
	entry   Entry
	version versionKey
	cache   *Cache
}

var _ source.Prefetcher = (*cachedFile)(nil)

// OpenRange implements source.File.
func (f *cachedFile) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	if !f.caches(offset, length) {
		return f.request(ctx, offset, length)
	}
	var pieces net.Buffers
	for end := offset + length; offset < end; {
		blocks, err := f.fetch(ctx, offset, end)
		if err != nil {
			return nil, err
		}
		for _, b := range blocks {
			select {
			case <-b.ready:
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
			if b.data == nil { // Another reader's download has failed, or was canceled.
				break
			}
			piece := b.data[offset%blockBytes:]
			piece = piece[:min(int64(len(piece)), end-offset)]
			pieces, offset = append(pieces, piece), offset+int64(len(piece))
		}
	}
	return io.NopCloser(&pieces), nil
}

// Prefetch implements source.Prefetcher.
func (f *cachedFile) Prefetch(ctx context.Context, offset, length int64) error {
	if !f.caches(offset, length) {
		return nil
	}
	return f.cache.prefetches.Do(ctx, func(ctx context.Context) error {
		for end := offset + length; offset < end; {
			blocks, err := f.fetch(ctx, offset, end)
			if err != nil {
				return err
			}
			offset = (blocks[len(blocks)-1].key.index + 1) * blockBytes
		}
		return nil
	})
}

// PrefetchBytes implements source.Prefetcher.
func (f *cachedFile) PrefetchBytes() int64 {
	return min(f.cache.capacity()/prefetchShare, maxPrefetchBytes)
}

func (f *cachedFile) caches(offset, length int64) bool {
	return offset >= 0 && length > 0 && length <= f.Size()-offset && max(length, blockBytes) <= f.cache.capacity()/rangeShare
}

// fetch returns at least the first block of a range, with at most one request. Other readers may
// still be downloading some of the blocks. It waits for none of them, so readers cannot deadlock.
func (f *cachedFile) fetch(ctx context.Context, offset, end int64) ([]*block, error) {
	blocks, missing := f.cache.claim(f.entry, offset/blockBytes, (end-1)/blockBytes)
	if len(missing) == 0 {
		return blocks, nil
	}
	defer func() {
		for _, b := range missing {
			f.cache.finish(b)
		}
	}()
	offset = missing[0].key.index * blockBytes
	body, err := f.request(ctx, offset, min(int64(len(missing))*blockBytes, f.Size()-offset))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	for _, b := range missing {
		data := make([]byte, b.key.length())
		if _, err := io.ReadFull(body, data); err != nil {
			return nil, err
		}
		b.data = data
	}
	return blocks, nil
}

// request reads from the store. After a failure, the next statement asks for the object's version again.
func (f *cachedFile) request(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	body, err := f.File.OpenRange(ctx, offset, length)
	if err != nil && ctx.Err() == nil {
		f.cache.remove(f.version)
	}
	return body, err
}
