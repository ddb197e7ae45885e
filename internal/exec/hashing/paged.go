package hashing

import (
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
)

const (
	pageBits = 10
	pageKeys = 1 << pageBits
	// leastRun is the mean number of consecutive rows per page below which a hash table is faster.
	leastRun = 16
)

// pagedIDs is an array of ids by integer key that has only the pages in use. It suits keys that arrive
// in runs of neighbours which lie far apart, as after a repartition with a grain.
type pagedIDs struct {
	starts map[uint64]int // where each page begins in ids
	ids    []int32        // 1 + id; 0 is unknown
}

// neighbours reports whether the encoded keys are many, and nearly all ascend in small steps.
func (k *KeyEncoder) neighbours() bool {
	near, far := 0, 0
	for i := 1; i < k.n; i++ {
		if step := k.words[i] - k.words[i-1]; step >= pageKeys/leastRun {
			far++
		} else if step > 0 {
			near++
		}
	}
	return near >= leastRun*(far+1)
}

// GrainOf returns how many low bits of n selected keys a division into shards should ignore. It
// is 0 unless they are integers that ascend in small steps, whose runs a Grouper finds without hashing.
func GrainOf(v *columnar.Vector, sel []int32, n int) uint {
	if n < threshold.GrainRows.Int() || !arrow.IsInteger(v.Type.ID()) {
		return 0
	}
	k := KeyEncoder{n: n, words: make([]uint64, n)}
	if LoadWords(k.words, v, sel); !k.neighbours() {
		return 0
	}
	return pageBits
}

// cover adds the pages of a batch's keys. It reports false if the keys change pages too often, or if
// the pages would have more than limit entries, and more than a few pages.
func (p *pagedIDs) cover(k *KeyEncoder, limit uint64, acct *mem.Account) (bool, error) {
	last, changes := ^uint64(0), 0
	for i, key := range k.words[:k.n] {
		if key>>pageBits == last || k.nulls != nil && k.nulls[i] {
			continue
		}
		last = key >> pageBits
		if changes++; changes > leastRun+k.n/leastRun || uint64(len(p.ids)) > max(limit, 4*pageKeys) {
			return false, nil
		}
		if _, err := p.page(last, acct); err != nil {
			return false, err
		}
	}
	return true, nil
}

// page returns the start of a page, which it adds if necessary.
func (p *pagedIDs) page(number uint64, acct *mem.Account) (int, error) {
	start, known := p.starts[number]
	if !known {
		start = len(p.ids)
		if err := mem.Extend(acct, &p.ids, start+pageKeys); err != nil {
			return 0, err
		}
		p.starts[number] = start
	}
	return start, nil
}

// fill enters keys with their entries.
func (p *pagedIDs) fill(entries iter.Seq2[uint64, int32], acct *mem.Account) (err error) {
	last, start := ^uint64(0), 0
	for key, entry := range entries {
		if key>>pageBits != last {
			last = key >> pageBits
			if start, err = p.page(last, acct); err != nil {
				return err
			}
		}
		p.ids[start+int(key%pageKeys)] = entry
	}
	return nil
}

// entries yields each key with 1 + its id.
func (p *pagedIDs) entries(yield func(uint64, int32) bool) {
	for number, start := range p.starts {
		for i, entry := range p.ids[start : start+pageKeys] {
			if entry != 0 && !yield(number<<pageBits+uint64(i), entry) {
				return
			}
		}
	}
}

// upsert is Table.Upsert after cover. t has the count and the id of NULL.
func (p *pagedIDs) upsert(t *DenseTable, k *KeyEncoder, ids, fresh []int32) []int32 {
	last, page := ^uint64(0), (*[pageKeys]int32)(nil)
	for i, key := range k.words[:k.n] {
		if k.nulls != nil && k.nulls[i] {
			ids[i], fresh = t.upsertNull(i, fresh)
			continue
		}
		if key>>pageBits != last {
			last = key >> pageBits
			page = (*[pageKeys]int32)(p.ids[p.starts[last]:])
		}
		at := &page[key%pageKeys]
		if *at == 0 {
			t.count++
			*at = int32(t.count)
			fresh = append(fresh, int32(i))
		}
		ids[i] = *at - 1
	}
	return fresh
}

// find is Table.Find.
func (p *pagedIDs) find(k *KeyEncoder, ids []int32, nullID int32) {
	last, start, known := ^uint64(0), 0, false
	for i, key := range k.words[:k.n] {
		if key>>pageBits != last {
			last = key >> pageBits
			start, known = p.starts[last]
		}
		switch {
		case k.nulls != nil && k.nulls[i]:
			ids[i] = nullID
		case known:
			ids[i] = p.ids[start+int(key%pageKeys)] - 1
		default:
			ids[i] = -1
		}
	}
}
