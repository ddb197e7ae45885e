package chunks

import (
	"skein/storage/internal/cache"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// Detailed returns a segment's metadata with the zone maps of its blocks, through the cache. The caller should not keep
// it, and should read chunks by the summary, which remembers the verified ones.
func (r *Reader) Detailed(id uint64, summary *segment.Meta) (*segment.Meta, error) {
	if !summary.Partial() {
		return summary, nil
	}
	v, err := r.cached(r.cacheKey(id, cache.Metadata), func() (any, int64, error) {
		meta, err := r.DetailedOnce(id, summary)
		if err != nil {
			return nil, 0, err
		}
		return meta, meta.DecodedSize(), nil
	})
	if err != nil {
		return nil, err
	}
	return v.(*segment.Meta), nil
}

// DetailedOnce is Detailed without the cache.
func (r *Reader) DetailedOnce(id uint64, summary *segment.Meta) (meta *segment.Meta, err error) {
	if !summary.Partial() {
		return summary, nil
	}
	err = r.readPart(id, summary, 0, func(part []byte) (err error) {
		kv.WillRead(part[:min(summary.HeaderBytes, len(part))]) // Otherwise each page of a wide table's header is a read of its own.
		meta, err = segment.DecodeMeta(part)
		return err
	})
	if err != nil {
		return nil, r.Failed(id, "metadata", err)
	}
	return meta, nil
}
