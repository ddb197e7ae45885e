package simd

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestProbes(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rand.Rand) {
		const buckets = 4
		words, tags := make([]uint64, buckets*8), make([]uint64, buckets*8)
		var hashes, keys []uint64
		var wantWords, wantTags []int32
		for b := range buckets {
			inWords, inTags := r.IntN(WordBucket+1), r.IntN(TagBucket+1)
			for j := range 10 {
				id, key := r.Int32N(1<<31-1), uint64(j)<<r.IntN(2)<<32|uint64(j)
				if hashes, keys = append(hashes, r.Uint64()<<4|uint64(b*WordBucket+j%4)), append(keys, key); j < inWords {
					words[8*b+2*j], words[8*b+2*j+1] = key, r.Uint64()<<32|uint64(id+1)
					wantWords = append(wantWords, id)
				} else {
					wantWords = append(wantWords, ^int32(inWords))
				}
				if j < inTags {
					tags[8*b+j] = uint64(j<<5|b*TagBucket)<<32 | uint64(id+1)
					wantTags = append(wantTags, id)
				} else {
					wantTags = append(wantTags, ^int32(inTags))
				}
			}
		}
		got := make([]int32, len(keys))
		if ProbeWords(got, words, hashes, keys); !slices.Equal(got, wantWords) {
			t.Fatalf("words: %v, want %v", got, wantWords)
		}
		for i := range hashes {
			hashes[i] = r.Uint64()<<32 | uint64(i%10<<5|i/10*TagBucket)
		}
		if ProbeTags(got, tags, hashes); !slices.Equal(got, wantTags) {
			t.Fatalf("tags: %v, want %v", got, wantTags)
		}
	})
}
