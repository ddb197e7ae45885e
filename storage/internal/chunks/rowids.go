package chunks

import (
	"errors"

	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/idlist"
	"skein/storage/internal/segment"
)

// This file reads the stored row ids of sorted runs. The cache holds only their directories.

// WithRowIDs calls use with the stored ids of a segment's rows. An error of use counts as damage.
func (r *Reader) WithRowIDs(id uint64, meta *segment.Meta, use func(idlist.List) error) error {
	const what = "the list of row ids"
	ref, ok := meta.RowIDs()
	if !ok {
		return r.Failed(id, what, errors.New("the segment has none"))
	}
	return r.named(id, what, r.pieces(id, meta, ref, int(ref.Part), &encoding.Buffer{}, func(stored *encoding.Buffer) error {
		return r.withList(r.cacheKey(id, cache.RowIDs), stored, use)
	}))
}

const idMapName = "the id map of a sorted run"

// WithIDMap calls use with one part of the id map of a sorted run. An error of use counts as damage.
func (r *Reader) WithIDMap(run uint64, part int, use func(idlist.List) error) error {
	return r.withMapPart(run, part, func(stored *encoding.Buffer) error {
		return r.withList(r.cacheKey(run, cache.IDMap).DecodedBlock(part), stored, use)
	})
}

// VerifyIDMap checks all bytes of the id map of a sorted run, without the cache.
func (r *Reader) VerifyIDMap(run uint64, parts int) (err error) {
	for part := 0; part < parts && err == nil; part++ {
		err = r.withMapPart(run, part, func(stored *encoding.Buffer) error {
			d, err := idlist.ReadDirectory(stored)
			if err != nil {
				return err
			}
			return idlist.List{Directory: d, Bytes: stored}.Verify()
		})
	}
	return err
}

func (r *Reader) withMapPart(run uint64, part int, use func(*encoding.Buffer) error) error {
	return r.named(run, idMapName, r.Value(PartKey(run, part), func(value []byte) error {
		var stored encoding.Buffer
		stored.Add(value)
		return use(&stored)
	}))
}

func (r *Reader) withList(k cache.Key, stored *encoding.Buffer, use func(idlist.List) error) error {
	d, err := r.cached(k, func() (any, int64, error) {
		d, err := idlist.ReadDirectory(stored)
		if err != nil {
			return nil, 0, err
		}
		return d, int64(entryBytes + d.Size()), nil
	})
	if err != nil {
		return err
	}
	return use(idlist.List{Directory: d.(*idlist.Directory), Bytes: stored})
}
