package catalog

import (
	"skein/columnar"
	"skein/internal/types/coltype"
)

// MaxBuckets bounds the hash space of a table.
const MaxBuckets = 1 << 20

// BucketRouter assigns rows to owners by the hash buckets of their partition keys, in the same way as stored rows are
// assigned to tablets. It has scratch buffers, so it is not safe for concurrent use.
type BucketRouter struct {
	owner []int32 // the owner of each bucket
	key   []byte
	dict  []int32 // the owner of each dictionary code
}

// NewBucketRouter returns a router, given the owner of each bucket of a hash space. There must be at least one bucket.
func NewBucketRouter(owner []int32) *BucketRouter { return &BucketRouter{owner: owner} }

// Route appends to dst the owner of each row that sel lists. If sel is nil, it routes rows 0 to rows-1. keys are the
// key columns in order, with physical types.
func (r *BucketRouter) Route(keys []*columnar.Vector, sel []int32, rows int, dst []int32) []int32 {
	if sel != nil {
		rows = len(sel)
	}
	if len(keys) == 1 && rows > 0 {
		if out, ok := r.routeColumn(keys[0], sel, rows, dst); ok {
			return out
		}
	}
	for i := range rows {
		if sel != nil {
			i = int(sel[i])
		}
		r.key = AppendKey(r.key[:0], keys, i)
		dst = append(dst, r.ofKey(r.key))
	}
	return dst
}

func (r *BucketRouter) ofKey(key []byte) int32 {
	return r.owner[HashBucket(key, uint32(len(r.owner)))]
}

// routeColumn is the fast path of Route for a single key column whose layout avoids encoding the key of every row.
func (r *BucketRouter) routeColumn(v *columnar.Vector, sel []int32, rows int, dst []int32) ([]int32, bool) {
	start := len(dst)
	switch {
	case v.Const:
		r.key = appendKeyColumn(r.key[:0], v, 0)
		owner := r.ofKey(r.key)
		for range rows {
			dst = append(dst, owner)
		}
		return dst, true
	case v.Dict != nil && v.Dict.Len <= rows:
		return r.routeCodes(v, sel, rows, dst), true
	}
	switch coltype.LayoutOf(v.Type) {
	case coltype.Int16:
		dst = routeInts(r.owner, columnar.Values[int16](v), sel, rows, dst)
	case coltype.Int32:
		dst = routeInts(r.owner, columnar.Values[int32](v), sel, rows, dst)
	case coltype.Int64:
		dst = routeInts(r.owner, columnar.Values[int64](v), sel, rows, dst)
	default:
		return dst, false
	}
	if v.Valid != nil {
		r.routeNulls(v, sel, dst[start:])
	}
	return dst, true
}

// routeCodes hashes each entry of a dictionary only once.
func (r *BucketRouter) routeCodes(v *columnar.Vector, sel []int32, rows int, dst []int32) []int32 {
	r.dict = r.dict[:0]
	for i := range v.Dict.Len {
		r.key = appendKeyColumn(r.key[:0], v.Dict, i)
		r.dict = append(r.dict, r.ofKey(r.key))
	}
	null := r.ofNull()
	for i := range rows {
		if sel != nil {
			i = int(sel[i])
		}
		owner := null
		if !v.IsNull(i) {
			owner = r.dict[v.Codes[i]]
		}
		dst = append(dst, owner)
	}
	return dst
}

func (r *BucketRouter) ofNull() int32 {
	r.key = append(r.key[:0], keyNull)
	return r.ofKey(r.key)
}

// routeNulls corrects the owners of the rows whose key is NULL.
func (r *BucketRouter) routeNulls(v *columnar.Vector, sel, owners []int32) {
	null := r.ofNull()
	for i := range owners {
		row := i
		if sel != nil {
			row = int(sel[i])
		}
		if v.IsNull(row) {
			owners[i] = null
		}
	}
}

func routeInts[T int16 | int32 | int64](owner []int32, values []T, sel []int32, rows int, dst []int32) []int32 {
	h := newIntHasher(len(owner))
	if sel == nil {
		for _, x := range values[:rows] {
			dst = append(dst, owner[h.bucket(int64(x))])
		}
		return dst
	}
	for _, row := range sel {
		dst = append(dst, owner[h.bucket(int64(values[row]))])
	}
	return dst
}

// intHasher computes HashBucket for the encoded key of a single integer, without encoding it in memory. The leading
// bytes are the same in most keys of a table, so their hash is cached.
type intHasher struct {
	buckets uint64
	mask    uint64 // set if buckets is a power of two above one, to avoid a division
	high    uint64 // the leading bytes of the last key
	hash    uint64 // the hash of the tag and those bytes
}

// lowBits is the number of an integer's low bits that are hashed for every key.
const lowBits = 24

func newIntHasher(buckets int) intHasher {
	h := intHasher{buckets: uint64(buckets), high: signBit >> lowBits}
	h.hash = hashHigh(h.high)
	if buckets&(buckets-1) == 0 {
		h.mask = h.buckets - 1
	}
	return h
}

func (h *intHasher) bucket(x int64) uint64 {
	u := uint64(x) ^ signBit
	if high := u >> lowBits; high != h.high {
		h.high, h.hash = high, hashHigh(high)
	}
	sum := (h.hash ^ u>>16&0xff) * fnvPrime
	sum = (sum ^ u>>8&0xff) * fnvPrime
	sum = (sum ^ u&0xff) * fnvPrime
	if h.mask != 0 {
		return sum & h.mask
	}
	return sum % h.buckets
}

// hashHigh hashes the tag and the bytes above the low bits.
func hashHigh(high uint64) uint64 {
	h := uint64(fnvOffset) // a variable, because a product of constants would overflow at compile time
	h = (h ^ uint64(keyValue)) * fnvPrime
	for shift := 64 - lowBits - 8; shift >= 0; shift -= 8 {
		h = (h ^ high>>shift&0xff) * fnvPrime
	}
	return h
}
