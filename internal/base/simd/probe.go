package simd

//go:generate go run -C gen ./probe -out ../probekernels_amd64.s -stubs ../probekernels_amd64.go -pkg simd

// The functions in this file search one bucket of a hash table for each key. A bucket is a
// cache line, and fills from its start. The table has a power of two of slots, and at least
// one bucket. The loops have no branch that depends on a slot.

// Slots in a bucket.
const (
	WordBucket = 4
	TagBucket  = 8
)

// ProbeWords searches slots of two words: a key, and 1 + its id in the lower half of the
// second. That half is 0 in an empty slot. ids[i] becomes the id of keys[i], or the bitwise
// complement of the number of used slots if the bucket of hashes[i] lacks the key.
func ProbeWords(ids []int32, slots, hashes, keys []uint64) {
	mask := uint64(len(slots)/2 - WordBucket)
	prefetchBuckets(slots, 2, mask, hashes)
	for i := probeWordsVector(ids, slots, mask, hashes, keys); i < len(ids); i++ {
		bucket := (*[2 * WordBucket]uint64)(slots[2*(hashes[i]&mask):])
		var found, used int32
		for j := 0; j < len(bucket); j += 2 {
			id := int32(bucket[j+1])
			found, used = max(found, id&-flag(bucket[j] == keys[i])), used+flag(id != 0)
		}
		ids[i] = found - used&-flag(found == 0) - 1
	}
}

// ProbeTags is ProbeWords for slots of one word. Its upper half is a tag, the lower half of
// a hash. Of several slots with the tag, the greatest id counts.
func ProbeTags(ids []int32, slots, hashes []uint64) {
	mask := uint64(len(slots) - TagBucket)
	prefetchBuckets(slots, 1, mask, hashes)
	for i := probeTagsVector(ids, slots, mask, hashes); i < len(ids); i++ {
		var found, used int32
		for _, slot := range (*[TagBucket]uint64)(slots[hashes[i]&mask:]) {
			id := int32(slot)
			found, used = max(found, id&-flag(uint32(slot>>32) == uint32(hashes[i]))), used+flag(id != 0)
		}
		ids[i] = found - used&-flag(found == 0) - 1
	}
}

func flag(b bool) int32 {
	if b {
		return 1
	}
	return 0
}
