// Package hll estimates numbers of distinct values with HyperLogLog sketches.
//
// The stored form is part of the segment format. It has only the registers that are set:
//
//	kind       1 byte: none, some or all registers
//	some       count as 2 bytes, then 2 bytes of index and 1 of rank each
//	all        1 byte of rank each
package hll

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"

	"skein/internal/base/wire"
)

const (
	indexBits = 10
	registers = 1 << indexBits
)

// The kinds of stored form.
const (
	None = 0 // stands for a column without a sketch
	some = 1
	all  = 2
)

// Sketch is a HyperLogLog sketch of a column's values.
type Sketch [registers]byte

// Add counts a value by its hash.
func (s *Sketch) Add(h uint64) {
	i := h >> (64 - indexBits)
	rank := byte(bits.LeadingZeros64(h<<indexBits|1<<(indexBits-1)) + 1)
	if s[i] < rank {
		s[i] = rank
	}
}

// Builder makes the Sketch of many values faster than Sketch.Add. For each register it keeps the least of the bits that
// decide the rank, inverted so that the zero value is ready.
type Builder struct{ greatest [registers]uint64 }

// Add counts a value by its hash.
func (b *Builder) Add(h uint64) {
	known := &b.greatest[h>>(64-indexBits)]
	if rest := ^(h << indexBits); rest > *known {
		*known = rest
	}
}

// Sketch returns the sketch of the values so far.
func (b *Builder) Sketch() *Sketch {
	var s Sketch
	for i, rest := range &b.greatest {
		if rest != 0 {
			s.Add(uint64(i)<<(64-indexBits) | ^rest>>indexBits)
		}
	}
	return &s
}

// Merge adds the values of o to s.
func (s *Sketch) Merge(o *Sketch) {
	for i, r := range o {
		if s[i] < r {
			s[i] = r
		}
	}
}

// Covers reports whether merging o would leave s as it is.
func (s *Sketch) Covers(o *Sketch) bool {
	if s == o {
		return true
	}
	for i, r := range o {
		if s[i] < r {
			return false
		}
	}
	return true
}

// MarshalBinary returns the sketch as a segment stores it.
func (s *Sketch) MarshalBinary() ([]byte, error) { return s.Append(nil), nil }

// UnmarshalBinary reads what MarshalBinary has returned.
func (s *Sketch) UnmarshalBinary(src []byte) error {
	r := wire.NewReader(src)
	read, err := Read(r)
	if err != nil {
		return err
	}
	*s = *cmp.Or(read, &Sketch{})
	return r.Done()
}

// Estimate returns the approximate number of distinct values.
func (s *Sketch) Estimate() uint64 {
	const alpha = 0.7213 / (1 + 1.079/registers)
	sum, zeros := 0.0, 0
	for _, r := range s {
		sum += 1 / float64(uint64(1)<<min(r, 63))
		if r == 0 {
			zeros++
		}
	}
	estimate := alpha * registers * registers / sum
	if estimate <= 2.5*registers && zeros > 0 {
		estimate = registers * math.Log(registers/float64(zeros))
	}
	return uint64(math.Round(estimate))
}

// Append appends the stored form of the sketch.
func (s *Sketch) Append(dst []byte) []byte {
	set := 0
	for _, r := range s {
		if r > 0 {
			set++
		}
	}
	if set*3+2 >= registers {
		return append(append(dst, all), s[:]...)
	}
	dst = binary.LittleEndian.AppendUint16(append(dst, some), uint16(set))
	for i, r := range s {
		if r > 0 {
			dst = append(binary.LittleEndian.AppendUint16(dst, uint16(i)), r)
		}
	}
	return dst
}

// Read reads the stored form of a sketch. It returns nil for None.
func Read(r *wire.Reader) (*Sketch, error) {
	s := &Sketch{}
	switch kind := r.Byte(); {
	case r.Err() != nil:
	case kind == None:
		return nil, nil
	case kind == all:
		copy(s[:], r.Take(registers))
	case kind == some:
		n := binary.LittleEndian.Uint16(append(r.Take(2), 0, 0))
		for range n {
			if b := r.Take(3); b != nil {
				s[binary.LittleEndian.Uint16(b)%registers] = b[2]
			}
		}
	default:
		return nil, fmt.Errorf("sketch of unknown kind %d", kind)
	}
	return s, r.Err()
}
