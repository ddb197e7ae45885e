package keyindex

import (
	"context"
	"math/bits"

	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
)

// directTable is indexed directly by key code. A lookup uses the first of these representations that is set.
type directTable struct {
	span  uint64
	whole bool        // the id of a code is the code
	array []int32     // by code: 1 + id; then a 0 for the codes outside
	ranks []rankBlock // the last one is empty, and stands for the codes outside
	rowOf []int32     // by 1 + rank, if ids are not the ranks; -1 at first
	// present is the set of the codes. Its last word is empty.
	present []uint64
}

// rankBlock describes 32 consecutive codes.
type rankBlock struct {
	present uint32
	before  uint32 // codes in earlier blocks
}

// fitsArray reports whether an array over so many codes is the best index of so many rows. An
// array with many gaps must fit the processor's cache.
func fitsArray(span uint64, rows int) bool {
	return span <= uint64(max(threshold.DenseSpan.Int(), threshold.JoinArraySpan.Int()*rows, min(16*rows, threshold.JoinCachedArraySpan.Int())))
}

// fitsBitmap is fitsArray for a ranked bitmap. That is smaller than a hash table, and ascending
// keys read it in order.
func fitsBitmap(span uint64, rows int) bool {
	return span <= uint64(max(threshold.JoinBitmapSpan.Int()*rows, min(1024*rows, threshold.JoinCachedBitmapSpan.Int())))
}

// findDirect writes the ids of the codes values[i] - low.
func findDirect[T int32 | int64 | uint64](t *directTable, values []T, low uint64, ids []int32) {
	values = values[:len(ids)]
	switch span := t.span; {
	case t.whole:
		for i, value := range values {
			code := uint64(value) - low
			id := int32(code)
			if code >= span {
				id = -1
			}
			ids[i] = id
		}
	case t.array != nil:
		array := t.array[:span+1]
		for i, value := range values {
			ids[i] = array[atMost(uint64(value)-low, span)] - 1
		}
	case t.ranks != nil && t.rowOf == nil:
		rank(t.ranks, values, low, ids, 1)
	case t.ranks != nil:
		rank(t.ranks, values, low, ids, 0)
		rowOf := t.rowOf
		for i, rank := range ids {
			ids[i] = rowOf[rank]
		}
	default:
		present := t.present
		for i, value := range values {
			code := uint64(value) - low
			ids[i] = int32(present[atMost(code>>6, uint64(len(present)-1))]>>(code&63)&1) - 1
		}
	}
}

// atMost is min without a branch, which the compiler would keep for the index of a load.
func atMost(x, limit uint64) uint64 {
	over, below := bits.Sub64(x, limit, 0)
	return limit + over&-below
}

// rank writes how many present codes there are up to each code, or 0 if it is absent, less an offset.
func rank[T int32 | int64 | uint64](blocks []rankBlock, values []T, low uint64, out []int32, offset int32) {
	out = out[:len(values)]
	for i, value := range values {
		code := uint64(value) - low
		b := blocks[atMost(code>>5, uint64(len(blocks)-1))]
		upTo := b.present << (^code & 31) // the code's bit is now the sign
		out[i] = (int32(b.before)+int32(bits.OnesCount32(upTo)))&(int32(upTo)>>31) - offset
	}
}

func (b *builder) buildDirect(ctx context.Context) error {
	x := b.index
	t := &directTable{span: x.packing.span}
	x.direct = t
	keyed, ascending, err := b.markCodes(ctx)
	if err != nil {
		return err
	}
	keys := 0
	for _, word := range t.present {
		keys += bits.OnesCount64(word)
	}
	ascending = ascending && keyed == b.rows // the row of a key is its rank
	switch {
	case uint64(keys) == t.span && (ascending || keys < keyed || x.keys.OnlyPresence):
		t.whole = true
	case x.keys.OnlyPresence:
	case keys == keyed && fitsArray(t.span, b.rows) && (!ascending || t.span <= uint64(threshold.JoinCachedArraySpan.Int())):
		return b.fillArray(ctx)
	default:
		if err := b.makeRanks(); err != nil {
			return err
		}
	}
	switch {
	case x.keys.OnlyPresence || ascending:
		return nil
	case keys == keyed:
		return b.fillRowOf(ctx, keys)
	}
	if err := b.makeKeyOf(); err != nil {
		return err
	}
	x.IDs = keys
	_, err = b.each(ctx, len(b.readers), func(r *reader) error {
		findDirect(t, r.codes, 0, r.ids)
		r.storeIDs()
		return nil
	})
	return err
}

// markCodes makes the set of the codes. It also reports whether each row's code is above that of
// the row before.
func (b *builder) markCodes(ctx context.Context) (keyed int, ascending bool, err error) {
	t := b.index.direct
	words := int((t.span+63)/64) + 1
	type share struct {
		present     []uint64
		first, next uint64 // the first code, and 1 + the last
		descents    uint64 // its top bit is set once a code does not ascend
	}
	shares := make([]share, max(1, min(len(b.readers), b.rows/words)))
	for i := range shares {
		shares[i].present, err = allocate[uint64](b.acct, words)
		if err != nil {
			return 0, false, err
		}
	}
	keyed, err = b.each(ctx, len(shares), func(r *reader) error {
		s := &shares[r.number]
		if s.next == 0 {
			s.first = r.codes[0]
		}
		present, next, descents := s.present, s.next, s.descents
		for _, code := range r.codes {
			present[code>>6] |= 1 << (code & 63)
			next, descents = code+1, descents|(code-next)
		}
		s.next, s.descents = next, descents
		return nil
	})
	t.present, ascending = shares[0].present, true
	next := uint64(0)
	for i, s := range shares {
		if s.next > 0 {
			ascending, next = ascending && s.descents < outside && s.first >= next, s.next
		}
		if i > 0 {
			for k, word := range s.present {
				t.present[k] |= word
			}
			mem.Free(b.acct, s.present)
		}
	}
	return keyed, ascending, err
}

func (b *builder) makeRanks() (err error) {
	t := b.index.direct
	t.ranks, err = allocate[rankBlock](b.acct, 2*len(t.present))
	if err != nil {
		return err
	}
	before := 0
	return mem.InChunks(b.acct, t.present, func(from int, piece []uint64) {
		blocks := t.ranks[2*from:]
		for i, word := range piece {
			blocks[2*i] = rankBlock{uint32(word), uint32(before)}
			blocks[2*i+1] = rankBlock{uint32(word >> 32), uint32(before + bits.OnesCount32(uint32(word)))}
			before += bits.OnesCount64(word)
		}
	})
}

// fillArray makes the array of unique keys.
func (b *builder) fillArray(ctx context.Context) (err error) {
	t := b.index.direct
	t.array, err = allocateShared[int32](ctx, b, int(t.span)+1)
	if err != nil {
		return err
	}
	_, err = b.each(ctx, len(b.readers), func(r *reader) error {
		array, rows := t.array, r.rows[:len(r.codes)]
		for i, code := range r.codes {
			array[code] = rows[i] + 1
		}
		return nil
	})
	return err
}

// fillRowOf gives the ranks of unique keys their rows.
func (b *builder) fillRowOf(ctx context.Context, keys int) (err error) {
	t := b.index.direct
	t.rowOf, err = mem.Uncleared[int32](b.acct, keys+1)
	if err != nil {
		return err
	}
	t.rowOf[0] = -1
	_, err = b.each(ctx, len(b.readers), func(r *reader) error {
		rank(t.ranks, r.codes, 0, r.ids, 0)
		for i, rank := range r.ids {
			t.rowOf[rank] = r.rows[i]
		}
		return nil
	})
	return err
}
