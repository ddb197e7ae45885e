package segment

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"sort"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/encoding"
)

// The key index of a segment answers whether, and in which row, a primary key
// occurs. Its chunk holds a blocked Bloom filter and, unless the rows are
// sorted by key, the permutation that sorts them; the keys themselves are
// re-encoded from the key columns when they are needed.
//
//	blocks       4 bytes: Bloom blocks of 64 bytes
//	bloom        blocks * 64 bytes
//	permutation  packed row numbers in key order, absent when sorted

const (
	bloomBlock   = 64 // bytes: one cache line answers a probe
	bloomPerKey  = 10 // bits
	bloomProbes  = 6
	bloomMinRows = 64 // smaller segments have no filter
)

// buildKeyIndex appends the chunk for the keys of a segment's rows in row order
// and returns its metadata.
func buildKeyIndex(dst []byte, keys *catalog.Keys, yield func()) (*KeyMeta, []byte) {
	m := &KeyMeta{Sorted: true}
	n := keys.Len()
	for i := 1; i < n; i++ {
		if bytes.Compare(keys.Key(i-1), keys.Key(i)) >= 0 {
			m.Sorted = false
			break
		}
	}
	var perm []int32
	first, last := 0, n-1
	if !m.Sorted {
		perm = sortKeys(keys, yield)
		assertKeyOrder(keys, perm)
		first, last = int(perm[0]), int(perm[n-1])
		for i := 1; i < n; i++ {
			if bytes.Equal(keys.Key(int(perm[i-1])), keys.Key(int(perm[i]))) {
				m.Duplicate = bytes.Clone(keys.Key(int(perm[i])))
				break
			}
		}
	}
	m.Min, m.Max = bytes.Clone(keys.Key(first)), bytes.Clone(keys.Key(last))
	yield()
	dst = appendBloom(dst, keys)
	if perm != nil {
		dst = encoding.AppendPacked(dst, perm)
	}
	return m, dst
}

func appendBloom(dst []byte, keys *catalog.Keys) []byte {
	n := keys.Len()
	blocks := 0
	if n >= bloomMinRows {
		blocks = (n*bloomPerKey + bloomBlock*8 - 1) / (bloomBlock * 8)
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(blocks))
	at := len(dst)
	dst = append(dst, make([]byte, blocks*bloomBlock)...)
	if blocks == 0 {
		return dst
	}
	filter := dst[at:]
	for i := range n {
		h := xxhash.Sum64(keys.Key(i))
		block := bloomAt(filter, h)
		for range bloomProbes {
			h = bits.RotateLeft64(h, 9)
			block[h>>3&63] |= 1 << (h & 7)
		}
	}
	return dst
}

// bloomAt returns the block of a hash; the hash's high bits choose it.
func bloomAt(filter []byte, h uint64) []byte {
	hi, _ := bits.Mul64(h, uint64(len(filter)/bloomBlock))
	return filter[hi*bloomBlock : hi*bloomBlock+bloomBlock]
}

// KeyIndex is a decoded primary key index: the permutation that sorts the rows. Its Bloom filter is read in place.
type KeyIndex struct {
	perm []int32 // nil when the rows are sorted
}

// DecodeKeyIndex decodes the key index chunk of a segment.
func DecodeKeyIndex(m *Meta, src []byte) (*KeyIndex, error) {
	r := wire.NewReader(src)
	blocks := r.Uint32()
	r.Take(uint64(blocks) * bloomBlock)
	x := &KeyIndex{}
	if r.Err() != nil {
		return nil, fmt.Errorf("key index: %w", r.Err())
	}
	if m.Key.Sorted {
		return x, r.Done()
	}
	perm, rest, err := encoding.DecodePacked[int32](m.Rows, r.Rest())
	if err != nil {
		return nil, fmt.Errorf("key index: %w", err)
	}
	for _, row := range perm {
		if row < 0 || int(row) >= m.Rows {
			return nil, fmt.Errorf("key index: row %d of %d", row, m.Rows)
		}
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("key index: %d bytes too many", len(rest))
	}
	x.perm = perm
	return x, nil
}

// bloomHas asks the block of a hash.
func bloomHas(block []byte, hash uint64) bool {
	bytes, all := (*[bloomBlock]byte)(block), byte(1)
	for range bloomProbes { // An early return would be mispredicted for every other key.
		hash = bits.RotateLeft64(hash, 9)
		all &= bytes[hash>>3&63] >> (hash & 7)
	}
	return all != 0
}

// Size returns the memory use in bytes.
func (x *KeyIndex) Size() int { return 4 * len(x.perm) }

// SortedKeys is a view of a segment's primary keys in ascending order.
type SortedKeys struct {
	keys *catalog.Keys
	perm []int32 // nil when sorted
}

// SingleKey returns the keys of a segment with one row.
func SingleKey(key []byte) *SortedKeys { return &SortedKeys{keys: catalog.KeysOf(key)} }

// Sort returns a sorted view of the segment's keys, which are given in row order.
func (x *KeyIndex) Sort(keys *catalog.Keys) *SortedKeys { return &SortedKeys{keys: keys, perm: x.perm} }

// Size returns the memory use in bytes.
func (s *SortedKeys) Size() int { return s.keys.Size() + 4*len(s.perm) }

// At returns the i-th smallest key and its row.
func (s *SortedKeys) At(i int) (key []byte, row int) {
	row = i
	if s.perm != nil {
		row = int(s.perm[i])
	}
	return s.keys.Key(row), row
}

// Search returns the number of keys that are less than key.
func (s *SortedKeys) Search(key []byte) int {
	return sort.Search(s.keys.Len(), func(i int) bool {
		k, _ := s.At(i)
		return bytes.Compare(k, key) >= 0
	})
}

// SearchFrom is Search for a key that is greater than those before a position. It is an
// exponential search, so its cost follows the distance.
func (s *SortedKeys) SearchFrom(from int, key []byte) int {
	reaches := func(i int) bool {
		k, _ := s.At(i)
		return bytes.Compare(k, key) >= 0
	}
	to, n := from, s.keys.Len()
	for step := 1; to < n && !reaches(to); step *= 2 {
		from, to = to+1, min(to+step, n)
	}
	return from + sort.Search(to-from, func(i int) bool { return reaches(from + i) })
}

// BloomMayContain probes the Bloom filter of an encoded key index. It also returns
// the offset at which the filter ends.
func BloomMayContain(index *encoding.Buffer, hash uint64) (may bool, end int, err error) {
	blocks, err := index.Uint32(0)
	if err != nil {
		return false, 0, err
	}
	end = 4 + int(blocks)*bloomBlock
	if blocks == 0 {
		return true, end, nil
	}
	hi, _ := bits.Mul64(hash, uint64(blocks))
	block, err := index.Slice(4+int(hi)*bloomBlock, 4+int(hi+1)*bloomBlock)
	if err != nil {
		return false, 0, err
	}
	return bloomHas(block, hash), end, nil
}

// Passing lists the probes that pass the Bloom filter of the segment's encoded key index.
func (k *KeyMeta) Passing(index *encoding.Buffer, probes []KeyProbe) (passed []int, _ error) {
	_, end, err := BloomMayContain(index, 0)
	if err != nil {
		return nil, err
	}
	var filter []byte
	if end > 4 {
		if filter, err = index.Slice(4, end); err != nil {
			return nil, err
		}
	}
	for i := range probes {
		if hash := probes[i].Hash; filter == nil || bloomHas(bloomAt(filter, hash), hash) {
			passed = append(passed, i)
		}
	}
	return passed, k.KeepBloom(index, end)
}

// maxKeptBloom bounds the filter that KeepBloom keeps. Compaction leaves a tablet only a few segments of each small size.
const maxKeptBloom = 8 << 10

// KeepBloom copies a small Bloom filter out of the segment's encoded key index, in which it ends at an offset. Scattered
// updates leave small segments whose key ranges all overlap, and each lookup would otherwise fetch them all.
func (k *KeyMeta) KeepBloom(index *encoding.Buffer, end int) error {
	if end <= 4 || end-4 > maxKeptBloom || k.bloom.Load() != nil {
		return nil
	}
	filter, err := index.Slice(4, end)
	if err == nil {
		k.bloom.Store(new(bytes.Clone(filter)))
	}
	return err
}

// Lacks reports whether a kept Bloom filter rules out the key with a hash.
func (k *KeyMeta) Lacks(hash uint64) bool {
	filter := k.bloom.Load()
	return filter != nil && !bloomHas(bloomAt(*filter, hash), hash)
}

// Rows returns the rows that have the key.
func (s *SortedKeys) Rows(key []byte) []int {
	rows, _ := s.AppendRows(nil, s.Search(key), key)
	return rows
}

// AppendRows appends the rows that have the key, from a position on. It also returns the position after them.
func (s *SortedKeys) AppendRows(rows []int, at int, key []byte) ([]int, int) {
	for ; at < s.keys.Len(); at++ {
		k, row := s.At(at)
		if !bytes.Equal(k, key) {
			break
		}
		rows = append(rows, row)
	}
	return rows, at
}

// OfRow returns the key of a row.
func (s *SortedKeys) OfRow(row int) []byte { return s.keys.Key(row) }

// Overlaps reports whether the key ranges of two segments intersect.
func (m *KeyMeta) Overlaps(o *KeyMeta) bool {
	return bytes.Compare(m.Max, o.Min) >= 0 && bytes.Compare(o.Max, m.Min) >= 0
}
