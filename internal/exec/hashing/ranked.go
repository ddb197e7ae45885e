package hashing

import (
	"math/bits"

	"skein/internal/exec/mem"
)

// RankedTable is a Table for integer keys that are known in advance and have gaps, such as the
// keys that a filter leaves of a table. A bitmap over their range gives each key its rank, which
// indexes an array. It is smaller than a hash table, and ascending keys read it in order.
//
// Pass all keys to Announce, and call Seal, before the first Upsert.
type RankedTable struct {
	DenseTable             // its ids are indexed by rank, from 1
	blocks     []rankBlock // the last one is empty, and stands for all keys out of range
}

// rankBlock describes 32 consecutive keys.
type rankBlock struct {
	present uint32
	before  uint32 // keys in earlier blocks
}

// NewRankedTable returns an empty table for keys in [low, low+span).
func NewRankedTable(low uint64, span int, acct *mem.Account) (*RankedTable, error) {
	size := (span+31)/32 + 1
	blocks, err := mem.Grow[rankBlock](acct, nil, size)
	if err != nil {
		return nil, err
	}
	return &RankedTable{DenseTable: DenseTable{acct: acct, low: low, nullID: -1}, blocks: blocks[:size]}, nil
}

// Announce adds the encoded keys to those that the table will hold.
func (t *RankedTable) Announce(k *KeyEncoder) {
	for i, key := range k.words[:k.n] {
		if at := key - t.low; k.nulls == nil || !k.nulls[i] {
			t.blocks[at>>5].present |= 1 << (at & 31)
		}
	}
}

// Seal ranks the announced keys.
func (t *RankedTable) Seal() error {
	keys := 0
	err := mem.InChunks(t.acct, t.blocks, func(_ int, piece []rankBlock) {
		for i := range piece {
			piece[i].before = uint32(keys)
			keys += bits.OnesCount32(piece[i].present)
		}
	})
	if err != nil {
		return err
	}
	ids, err := mem.Grow[int32](t.acct, nil, keys+1)
	if err == nil {
		t.ids = ids[:keys+1]
	}
	return err
}

// rank writes the rank of each encoded key, or 0 if it was not announced.
func (t *RankedTable) rank(k *KeyEncoder, ranks []int32) {
	blocks, low := t.blocks, t.low
	for i, key := range k.words[:k.n] {
		at := key - low
		b := blocks[min(at>>5, uint64(len(blocks)-1))]
		upTo := b.present << (^at & 31) // the key's bit is now the sign
		ranks[i] = (int32(b.before) + int32(bits.OnesCount32(upTo))) & (int32(upTo) >> 31)
	}
}

// Reset implements Table.
func (t *RankedTable) Reset() {
	t.DenseTable.Reset()
	t.blocks = mem.Free(t.acct, t.blocks)
}

// Upsert implements Table.
func (t *RankedTable) Upsert(k *KeyEncoder, ids, fresh []int32) []int32 {
	t.rank(k, ids)
	for i, rank := range ids[:k.n] {
		id := t.ids[rank] - 1
		null := k.nulls != nil && k.nulls[i]
		if null {
			id = t.nullID
		}
		if id < 0 {
			id, fresh = int32(t.count), append(fresh, int32(i))
			if t.count++; null {
				t.nullID = id
			} else {
				t.ids[rank] = id + 1
			}
		}
		ids[i] = id
	}
	return fresh
}

// Find implements Table.
func (t *RankedTable) Find(k *KeyEncoder, ids []int32) {
	t.rank(k, ids)
	for i, rank := range ids[:k.n] {
		ids[i] = t.ids[rank] - 1
	}
	if k.nulls != nil {
		for i, null := range k.nulls[:k.n] {
			if null {
				ids[i] = t.nullID
			}
		}
	}
}
