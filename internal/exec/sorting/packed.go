package sorting

import (
	"bytes"
	"context"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// packedKey is a sort key of stored rows whose values are mapped to small numbers in the
// same order: the difference from the least value, or the rank in the dictionary.
type packedKey struct {
	planner.SortKey
	col       *rowstore.Column
	view      columnar.Vector
	ranks     []uint64 // by dictionary code
	low, high uint64
}

// load writes the prefixes of rows [lo, lo+len(words)). Those of NULLs are unspecified.
func (k *packedKey) load(words []uint64, lo int) {
	k.col.View(lo, lo+len(words), &k.view)
	if k.view.Dict == nil {
		values := k.view
		values.Valid = nil
		Prefixes(words, &values, nil, k.SortKey)
		return
	}
	if k.ranks == nil {
		dict := k.view.Dict
		codes := vec.AppendRange(nil, 0, dict.Len)
		slices.SortFunc(codes, func(a, b int32) int { return bytes.Compare(dict.BytesAt(int(a)), dict.BytesAt(int(b))) })
		if k.Descending {
			slices.Reverse(codes)
		}
		k.ranks = make([]uint64, dict.Len+1) // a NULL has code 0 even in an empty dictionary
		for rank, code := range codes {
			k.ranks[code] = uint64(rank)
		}
	}
	for i, code := range k.view.Codes[:len(words)] {
		words[i] = k.ranks[code]
	}
}

// measure finds the range of the key. It returns false if the key cannot be packed.
func (k *packedKey) measure(ctx context.Context, buffer []uint64) (bool, error) {
	wide := k.col.Type().ID() == arrow.DECIMAL128
	ranked := k.col.HasDictionary() && !vec.HasEncodedKey(k.col.Type()) // JSONB does not sort as its text
	if !wide && !ranked && !vec.ExactPrefixes(k.col.Type()) {
		return false, nil
	}
	low, high := uint64(math.MaxUint64), uint64(0)
	for lo := 0; lo < k.col.Len(); lo += len(buffer) {
		if err := execerr.Canceled(ctx); err != nil {
			return false, err
		}
		words := buffer[:min(len(buffer), k.col.Len()-lo)]
		k.load(words, lo)
		for i, w := range words {
			if k.view.Valid == nil || columnar.Bit(k.view.Valid, i) {
				low, high = min(low, w), max(high, w)
			}
		}
	}
	k.low, k.high = min(low, high), high
	return !wide || low > 0 && high < math.MaxUint64, nil // larger decimals share these two prefixes
}

// packStore is encodeStore for keys that can be packed, each in the bits that its range
// needs. It returns false if a key cannot.
func packStore(ctx context.Context, store *rowstore.Store, order []planner.SortKey, entries []sortEntry, acct *mem.Account) (_ *Keys, ok bool, err error) {
	buffer := make([]uint64, min(store.Len()+1, columnar.BatchRows))
	packed := make([]packedKey, len(order))
	for i, key := range order {
		packed[i] = packedKey{SortKey: key, col: store.Cols[key.Column]}
		if ok, err := packed[i].measure(ctx, buffer); !ok {
			return nil, false, err
		}
	}
	clear(entries)
	p := packer{keys: &Keys{packed: [][]uint64{nil}}, entries: entries, buffer: buffer, acct: acct}
	for i := range packed {
		if err = p.add(ctx, &packed[i]); err != nil {
			p.keys.Free(acct)
			return nil, false, err
		}
	}
	for i := range entries {
		entries[i].row = int32(i)
	}
	if len(p.keys.packed) == 1 {
		return nil, true, nil
	}
	return p.keys, true, nil
}

// packer appends bit fields to the keys of all rows. The first word is in the entries.
type packer struct {
	keys    *Keys
	entries []sortEntry
	used    int // bits of the last word
	buffer  []uint64
	acct    *mem.Account
}

// add appends a bit that places NULLs, if the column has any, and then the value.
func (p *packer) add(ctx context.Context, k *packedKey) error {
	if valid := k.col.Valid(); valid != nil {
		flip := byte(kernel.BoolToInt(!k.NullsFirst))
		if err := p.field(ctx, 1, func(words []uint64, lo int) {
			for i := range words {
				words[i] = uint64(bitmap.At(valid, int32(lo+i)) ^ flip)
			}
		}); err != nil {
			return err
		}
	}
	return p.field(ctx, bits.Len64(k.high-k.low), func(words []uint64, lo int) {
		k.load(words, lo)
		for i := range words {
			if words[i] -= k.low; k.view.Valid != nil {
				words[i] &= -uint64(bitmap.At(k.view.Valid, int32(i)))
			}
		}
	})
}

func (p *packer) field(ctx context.Context, width int, load func(words []uint64, lo int)) error {
	if p.used += width; p.used > 64 {
		words, err := mem.Grow[uint64](p.acct, nil, len(p.entries))
		if err != nil {
			return err
		}
		p.keys.packed, p.used = append(p.keys.packed, words[:len(p.entries)]), width
	}
	to, shift := p.keys.packed[len(p.keys.packed)-1], uint(64-p.used)&63
	for lo := 0; lo < len(p.entries) && width > 0; lo += len(p.buffer) {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		words := p.buffer[:min(len(p.buffer), len(p.entries)-lo)]
		load(words, lo)
		for i, w := range words {
			if to == nil {
				p.entries[lo+i].word |= w << shift
			} else {
				to[lo+i] |= w << shift
			}
		}
	}
	return nil
}
