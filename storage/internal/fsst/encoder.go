package fsst

import (
	"cmp"
	"math/bits"
	"slices"
	"unsafe"
)

const (
	// groupSymbols is the size of a group, and so the most symbols that may start with one byte.
	groupSymbols = 64
	// maxGroups is enough, because any two successive groups have more than groupSymbols.
	maxGroups = 8
	// stride is how many bytes are compared without a branch.
	stride = 8
)

// group matches text against all its symbols at once. A set of symbols is a word with a bit for each. The symbols with the
// same first byte are in one group, and the longer ones have the lower bits.
type group struct {
	// matching has, for each position and byte, the symbols that have the byte there, or end before it.
	matching [MaxSymbol / stride]matchTable
	// within has, for each length, the symbols that are not longer.
	within         [MaxSymbol + 1]uint64
	codes, lengths [groupSymbols]uint8 // by bit
}

// matchTable has padding, without which the letters of all positions would share a few sets of the CPU's cache.
type matchTable [stride][256 + 40]uint64

func (t *matchTable) match(p *[stride]byte) uint64 {
	return t[0][p[0]] & t[1][p[1]] & t[2][p[2]] & t[3][p[3]] & t[4][p[4]] & t[5][p[5]] & t[6][p[6]] & t[7][p[7]]
}

// set fills the group with symbols, whose codes count from first.
func (g *group) set(symbols []candidate, first int) {
	clear(g.within[:])
	longest := 1
	for bit, s := range symbols {
		g.codes[bit], g.lengths[bit], longest = uint8(first+bit), uint8(s.length), max(longest, s.length)
		g.within[s.length] |= 1 << bit
	}
	for at := range MaxSymbol {
		g.within[at+1] |= g.within[at]
		if at >= 2*stride && longest <= 2*stride {
			continue // No step gets this far.
		}
		sets := g.matching[at/stride][at%stride][:256]
		sets[0] = g.within[at]
		for n := 1; n < len(sets); n *= 2 {
			copy(sets[n:], sets[:n])
		}
	}
	for bit, s := range symbols {
		for at, b := range s.text.bytes()[:s.length] {
			g.matching[at/stride][at%stride][b] |= 1 << bit
		}
	}
}

// Encoder compresses strings with the Table that Train has made last. It reuses its memory, and must not be copied.
type Encoder struct {
	groupOf [256]*group // by first byte
	buffer  []byte      // see encodeBatch
	counts  counts
	Table
	groups [maxGroups]group
	// A byte indexes these without a check.
	cursors [256]cursor
	active  [256]uint8 // the cursors that are not at their ends
}

// setSymbols replaces the table. It reorders the symbols.
func (e *Encoder) setSymbols(symbols []candidate) {
	slices.SortFunc(symbols, func(a, b candidate) int { return cmp.Or(int(a.first())-int(b.first()), b.length-a.length) })
	e.Table = Table{}
	for b := range e.groupOf {
		e.groupOf[b] = &e.groups[0]
	}
	for g, from := 0, 0; g == 0 || from < len(symbols); g++ {
		to := min(from+groupSymbols, len(symbols))
		for to < len(symbols) && symbols[to].first() == symbols[to-1].first() {
			to--
		}
		e.groups[g].set(symbols[from:to], from)
		for ; from < to; from++ {
			s := &symbols[from]
			e.Texts[from], e.Lengths[from], e.groupOf[s.first()] = s.text, uint8(s.length), &e.groups[g]
		}
	}
}

// batchStrings is how many strings are encoded side by side. Each code of one string has to wait for the length of the one
// before, but the CPU overlaps the work on different strings.
const batchStrings = 64

// cursor is the state of one string of a batch.
type cursor struct{ in, end, out int }

// Encode appends the codes of the strings that lie between the offsets in data, and sets the length of each in codes.
func (e *Encoder) Encode(dst, data []byte, offsets []int32, lengths []int64) []byte {
	for from := 0; from < len(lengths); from += batchStrings {
		to := min(from+batchStrings, len(lengths))
		dst = e.encodeBatch(dst, data, offsets[from:to+1], lengths[from:to])
	}
	return dst
}

// encodeBatch works in a buffer with the text, MaxSymbol bytes of any value, and room for two codes for each byte.
func (e *Encoder) encodeBatch(dst, data []byte, offsets []int32, lengths []int64) []byte {
	const maxKept = 1 << 20
	first := offsets[0]
	data = data[first:offsets[len(lengths)]]
	codes := len(data) + MaxSymbol
	buffer := append(slices.Grow(e.buffer[:0], codes+2*len(data)), data...)[:codes+2*len(data)]
	if cap(buffer) <= maxKept {
		e.buffer = buffer
	}
	n := 0
	for i := range lengths {
		from, to := int(offsets[i]-first), int(offsets[i+1]-first)
		if to < from || to > len(data) {
			panic("fsst: the offsets do not ascend")
		}
		e.cursors[i], e.active[n] = cursor{from, to, codes + 2*from}, uint8(i)
		n -= (from - to) >> 63
	}
	for n > 0 {
		n = e.step(unsafe.Pointer(&buffer[0]), n)
	}
	for i := range lengths {
		own := buffer[codes+2*int(offsets[i]-first) : e.cursors[i].out]
		dst, lengths[i] = append(dst, own...), int64(len(own))
	}
	return dst
}

// step writes the code of the longest symbol for each of n active strings, and returns how many remain active. Arithmetic
// takes the place of the branches that would be mispredicted.
func (e *Encoder) step(buffer unsafe.Pointer, n int) (remain int) {
	for _, i := range e.active[:n] {
		c := &e.cursors[i]
		p := (*[MaxSymbol / stride][stride]byte)(unsafe.Add(buffer, c.in))
		g, lack := e.groupOf[p[0][0]], c.end-c.in-MaxSymbol
		set := g.within[MaxSymbol+lack&(lack>>63)] & g.matching[0].match(&p[0])
		if set&^g.within[stride] != 0 {
			if set &= g.matching[1].match(&p[1]); set&^g.within[2*stride] != 0 {
				set &= g.matching[2].match(&p[2]) & g.matching[3].match(&p[3])
			}
		}
		out := (*[2]byte)(unsafe.Add(buffer, c.out))
		if set != 0 {
			bit := bits.TrailingZeros64(set) & (groupSymbols - 1)
			c.in += int(g.lengths[bit])
			c.out++
			out[0] = g.codes[bit]
		} else {
			c.in, c.out, *out = c.in+1, c.out+2, [2]byte{escape, p[0][0]}
		}
		e.active[uint8(remain)] = i
		remain -= (c.in - c.end) >> 63
	}
	return remain
}
