package kernel

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"

	"skein/columnar"
	"skein/internal/exec/vec"
)

// textSet holds the strings of an IN list. Most strings that are no members differ from all members in their length,
// or in their first or last bytes, so the set reads no more than it takes to tell.
type textSet struct {
	// lengths has a bit for the length of each member, modulo 64.
	lengths uint64
	// filter has a 1 at the fingerprint of each member.
	filter []byte
	// slots is a hash table of the members' outlines, with linear probing.
	slots []outlineSlot
	seed  uint64
	// alike has the members that share their outline with another.
	alike map[string]struct{}
}

// outline is the length of a string with up to eight bytes of each end. It identifies one of up to outlinedBytes.
type outline struct {
	first, last uint64
	length      int
}

const (
	outlinedBytes = 16
	oddMultiplier = 0x9E3779B97F4A7C15
)

type outlineSlot struct {
	outline
	member       string // the first with this outline
	used, shared bool
}

func outlineOf(p []byte) outline {
	switch n := len(p); {
	case n >= 8:
		return outline{binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[n-8:]), n}
	case n >= 4:
		return outline{uint64(binary.LittleEndian.Uint32(p)), uint64(binary.LittleEndian.Uint32(p[n-4:])), n}
	case n > 0:
		return outline{uint64(p[0]) | uint64(p[n/2])<<8, uint64(p[n-1]), n}
	}
	return outline{}
}

func newTextSet(list []*columnar.Vector) *textSet {
	const leastSlots, filterBytesPerSlot = 64, 8
	slots := 1 << bits.Len(uint(max(2*len(list), leastSlots-1)))
	s := &textSet{slots: make([]outlineSlot, slots), seed: rand.Uint64(), alike: map[string]struct{}{}}
	s.filter = make([]byte, filterBytesPerSlot*slots)
	for _, v := range list {
		member := v.BytesAt(0)
		s.lengths |= 1 << (len(member) % 64)
		o := outlineOf(member)
		s.markFingerprint(member)
		if slot := s.slotOf(o); !slot.used {
			*slot = outlineSlot{outline: o, member: string(member), used: true}
		} else if slot.member != string(member) {
			slot.shared = true
			s.alike[slot.member], s.alike[string(member)] = struct{}{}, struct{}{}
		}
	}
	return s
}

// slotOf returns the slot that has an outline, or else the unused one for it.
func (s *textSet) slotOf(o outline) *outlineSlot {
	high, low := bits.Mul64(o.first^s.seed, oddMultiplier)
	high, low = bits.Mul64(high^low^o.last+uint64(o.length), oddMultiplier)
	for at := high ^ low; ; at++ {
		if slot := &s.slots[at&uint64(len(s.slots)-1)]; !slot.used || slot.outline == o {
			return slot
		}
	}
}

func (s *textSet) contains(p []byte) bool {
	slot := s.slotOf(outlineOf(p))
	if slot.shared {
		_, found := s.alike[string(p)]
		return found
	}
	return slot.used && (len(p) <= outlinedBytes || slot.member == string(p))
}

// keepLengths copies to dst the rows of a plain vector whose length may be a member's, and returns them.
func (s *textSet) keepLengths(dst, rows, offsets []int32) []int32 {
	n, lengths := 0, s.lengths
	for _, row := range rows {
		dst[n] = row
		n += int(lengths >> (uint32(offsets[row+1]-offsets[row]) % 64) & 1)
	}
	return dst[:n]
}

// fingerprint hashes a length with the first and the last word of a string, or twice with its only one, of which it
// ignores the bytes behind the string.
func fingerprint(first, last uint64, length uint, seed uint64) uint64 {
	unused := 64 - 8*min(length, 8)
	high, low := bits.Mul64(first<<unused^seed, bits.RotateLeft64(last<<unused, 29)^uint64(length)^oddMultiplier)
	return high ^ low
}

func (s *textSet) markFingerprint(member []byte) {
	var first, last [8]byte
	copy(first[:], member)
	copy(last[:], member[max(len(member)-8, 0):])
	at := fingerprint(binary.LittleEndian.Uint64(first[:]), binary.LittleEndian.Uint64(last[:]), uint(len(member)), s.seed)
	s.filter[at&uint64(len(s.filter)-1)] = 1
}

// keepFingerprints drops rows of a plain vector that have no member's fingerprint. Its loop has no call, and no branch that
// depends on the strings.
func (s *textSet) keepFingerprints(rows, offsets []int32, data []byte) []int32 {
	n, filter, seed := 0, s.filter, s.seed
	for _, row := range rows {
		rows[n] = row
		from, to := int(offsets[row]), int(offsets[row+1])
		if from+8 > len(data) {
			n++
			continue
		}
		first, last := binary.LittleEndian.Uint64(data[from:]), binary.LittleEndian.Uint64(data[max(from, to-8):])
		n += int(filter[fingerprint(first, last, uint(to-from), seed)&uint64(len(filter)-1)])
	}
	return rows[:n]
}

func textMember(list []*columnar.Vector) Func {
	set := newTextSet(list)
	var candidates []int32
	return func(f *Frame) error {
		v, out, rows := f.Args[0], FixedOut[byte](f), vec.Rows(f.Sel, f.N)
		if isPlain := v.Dict == nil && !v.Const; isPlain {
			clear(out)
			candidates = Sized(candidates, len(rows))
			rows = set.keepLengths(candidates, rows, v.Offsets)
			rows = set.keepFingerprints(rows, v.Offsets, v.Data)
		}
		texts := vec.TextOf(v)
		for _, row := range rows {
			out[row] = BoolToByte(set.contains(texts.At(int(row))))
		}
		return nil
	}
}
