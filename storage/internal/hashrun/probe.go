package hashrun

import (
	"math/bits"
	"slices"
)

const (
	// hashBits of a key's hash are stored. Among 100 million rows, one search in 10,000 has a false hit.
	hashBits  = 40
	indexBits = 64 - hashBits
	// MaxProbes bounds the index of a Probe.
	MaxProbes = 1 << indexBits
)

// Probe is the hash of a key with an index that the caller chooses. Probes order by their hashes.
type Probe uint64

// NewProbe takes the xxHash64 of an encoded key.
func NewProbe(hash uint64, index int) Probe { return Probe(hash&^(MaxProbes-1) | uint64(index)) }

// Index returns the argument of NewProbe.
func (p Probe) Index() int { return int(p & (MaxProbes - 1)) }

func (p Probe) hash() uint64 { return uint64(p >> indexBits) }

// Sort sorts the probes in place, and returns them.
//
// Hashes are uniform, so a radix sort by their first two digits leaves only neighbours to exchange.
func Sort(probes []Probe) []Probe {
	const few, maxDigitBits = 64, 11
	if len(probes) <= few {
		slices.Sort(probes)
		return probes
	}
	width, buffer := min(bits.Len(uint(len(probes)))/2+1, maxDigitBits), make([]Probe, len(probes))
	sortByDigit(buffer, probes, 64-2*width, width)
	sortByDigit(probes, buffer, 64-width, width)
	for i, p := range probes {
		at := i
		for ; at > 0 && probes[at-1] > p; at-- {
			probes[at] = probes[at-1]
		}
		probes[at] = p
		if i-at > few { // The hashes are skewed.
			slices.Sort(probes)
			break
		}
	}
	return probes
}

// sortByDigit is a stable counting sort by width bits from a shift on.
func sortByDigit(dst, src []Probe, shift, width int) {
	starts, mask := make([]uint32, 1<<width), Probe(1<<width-1)
	for _, p := range src {
		starts[p>>(shift&63)&mask]++
	}
	var sum uint32
	for i, n := range starts {
		starts[i], sum = sum, sum+n
	}
	for _, p := range src {
		start := &starts[p>>(shift&63)&mask]
		dst[*start] = p
		*start++
	}
}
