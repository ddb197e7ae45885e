package hashing

// A probe loop has branches that depend on each slot, so it waits for one cache miss at a
// time. The loops here only read, so the processor overlaps their misses. They return a
// sum and are not inlined, or the compiler would remove them.

// cachedBytes is the size up to which a table is assumed to be in the cache.
const cachedBytes = 512 << 10

//go:noinline
func prefetchWords(slots []wordSlot, hashes []uint64) (sum int32) {
	if len(slots)*16 > cachedBytes {
		mask := uint64(len(slots) - 1)
		for _, hash := range hashes {
			sum += slots[hash&mask].id
		}
	}
	return sum
}

//go:noinline
func prefetchTags(slots []tagSlot, hashes []uint64) (sum tagSlot) {
	if len(slots)*8 > cachedBytes {
		mask := uint64(len(slots) - 1)
		for _, hash := range hashes {
			sum += slots[hash&mask]
		}
	}
	return sum
}

// prefetch reads the first slot of each hash, and the key that it may match.
//
//go:noinline
func (t *wideTable) prefetch(hashes []uint64) (sum uint64) {
	prefetchTags(t.slots, hashes)
	if len(t.keys)*24 > cachedBytes {
		slots, keys, mask := t.slots, t.keys, uint64(len(t.slots)-1)
		for _, hash := range hashes {
			s, id := slots[hash&mask], int32(0)
			if s.matches(hash) {
				id = s.id()
			}
			sum += keys[max(id, 0)].lo
		}
	}
	return sum
}
