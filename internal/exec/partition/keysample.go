package partition

import "maps"

const (
	// A KeySample starts with one in 1<<firstSampleBits keys, and halves that share whenever it has maxSampled.
	firstSampleBits = 8
	maxSampled      = 512
)

// KeySample estimates the number of distinct keys from their hashes. The zero value is ready.
type KeySample struct {
	hashes   map[uint64]struct{}
	halvings int
}

// Add notes some hashes.
func (s *KeySample) Add(hashes []uint64) {
	if s.hashes == nil {
		s.hashes = map[uint64]struct{}{}
	}
	end := uint64(1) << (64 - firstSampleBits - s.halvings)
	for _, hash := range hashes {
		if hash < end {
			s.hashes[hash] = struct{}{}
		}
	}
	if len(s.hashes) > maxSampled {
		s.halvings++
		maps.DeleteFunc(s.hashes, func(hash uint64, _ struct{}) bool { return hash >= end/2 })
	}
}

// Keys returns the estimate.
func (s *KeySample) Keys() int { return len(s.hashes) << (firstSampleBits + s.halvings) }
