package chunks

import (
	"bytes"
	"fmt"
	"sort"

	"skein/sqlstate"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// keyLookup finds a key in a segment by reading single values in place. It decodes only the values that it compares.
type keyLookup struct {
	r       *Reader
	seg     uint64
	meta    *segment.Meta
	index   *encoding.Buffer
	perm    encoding.PackedView // of segments that are not in key order
	columns []keyColumn
	buf     []byte
}

// KeyRows returns the rows of a segment that have a primary key, ascending:
// compaction may have brought several versions of a row together.
func (r *Reader) KeyRows(id uint64, meta *segment.Meta, probe *segment.KeyProbe) ([]int, error) {
	k := meta.Key
	if bytes.Compare(probe.Key, k.Min) < 0 || bytes.Compare(probe.Key, k.Max) > 0 || k.Lacks(probe.Hash) {
		return nil, nil
	}
	if meta.Rows == 1 {
		return []int{0}, nil
	}
	if v, ok := r.ifCached(r.cacheKey(id, cache.SortedKeys)); ok {
		return v.(*segment.SortedKeys).Rows(probe.Key), nil
	}
	l := &keyLookup{r: r, seg: id, meta: meta}
	var rows []int
	err := r.withBytes(id, meta, k.Chunk, &k.Verified, func(index *encoding.Buffer) error {
		may, at, err := segment.BloomMayContain(index, probe.Hash)
		if err == nil {
			err = k.KeepBloom(index, at)
		}
		if err != nil || !may {
			return err
		}
		l.index = index
		if !k.Sorted {
			if err := l.perm.Reset(index, at, meta.Rows); err != nil {
				return err
			}
		}
		l.columns = make([]keyColumn, len(r.table.PrimaryKey))
		return l.open(0, func() (err error) {
			rows, err = l.find(probe.Key)
			return err
		})
	})
	return rows, r.named(id, "the key index", err)
}

// open prepares the key columns from k on, and calls use. It recurses because a chunk's bytes are valid only within its
// callback.
func (l *keyLookup) open(k int, use func() error) error {
	if k == len(l.columns) {
		return use()
	}
	column := &l.columns[k]
	column.storedChunk = l.r.chunk(l.seg, l.meta, l.r.table.PrimaryKey[k])
	return column.failed(column.open(func() error { return l.open(k+1, use) }))
}

// named is Failed for an error that does not yet name the corrupt chunk. A nil error stays nil.
func (r *Reader) named(id uint64, what string, err error) error {
	if err == nil || sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		return err
	}
	return r.Failed(id, what, err)
}

// at returns the row at a position in key order and compares its key.
func (l *keyLookup) at(i int, key []byte) (row, order int, err error) {
	row = i
	if !l.meta.Key.Sorted {
		p, err := l.perm.At(i)
		if err != nil {
			return 0, 0, err
		}
		if row = int(p); p < 0 || row >= l.meta.Rows {
			return 0, 0, fmt.Errorf("key index: row %d of %d", p, l.meta.Rows)
		}
	}
	order, err = l.compare(row, key)
	return row, order, err
}

// compare compares the key of a row with another.
func (l *keyLookup) compare(row int, key []byte) (order int, err error) {
	l.buf = l.buf[:0]
	for k := range l.columns {
		from := len(l.buf)
		l.buf, err = l.columns[k].appendKey(l.buf, row)
		if err != nil {
			return 0, err
		}
		// The first byte that differs decides the order, so later columns need not be read.
		part := l.buf[from:]
		rest := key[min(from, len(key)):]
		if c := bytes.Compare(part, rest[:min(len(part), len(rest))]); c != 0 {
			return c, nil
		}
	}
	return bytes.Compare(l.buf, key), nil
}

func (l *keyLookup) find(key []byte) (rows []int, err error) {
	lo, hi := 0, l.meta.Rows
	if l.meta.Key.Sorted {
		detailed, err := l.r.Detailed(l.seg, l.meta)
		if err != nil {
			return nil, err
		}
		lo, hi = detailed.SearchRange(l.meta.WithNumerics(l.r.table), key)
	}
	i := lo + sort.Search(hi-lo, func(i int) bool {
		_, order, failed := l.at(lo+i, key)
		if failed != nil {
			err = failed
		}
		return order >= 0
	})
	for ; i < l.meta.Rows && err == nil; i++ {
		row, order, failed := l.at(i, key)
		if failed != nil || order != 0 {
			return rows, failed
		}
		rows = append(rows, row)
	}
	return rows, err
}
