package jsondoc

import (
	"encoding/binary"
	"math/bits"
	"sort"
	"unsafe"

	"skein/internal/base/simd"
)

// Shape is a valid document with holes in the place of its values. A text that differs from it only
// in those values is valid too, and has the same keys in the same order. Comparing with a Shape is
// much faster than parsing.
type Shape struct {
	text   []byte
	pieces []piece    // a hole follows each but the last
	parser *Parser    // for holes that are arrays or objects
	stops  [65]uint64 // marks where strings may end in the text that is matched
}

// piece is the text between two holes.
type piece struct {
	words, masks [2]uint64 // of its first bytes
	from, size   int32     // in Shape.text
	start        int32     // in the text that matched last
	bracket      byte      // that the next hole begins with; 0 for a scalar
}

// Learn makes s the shape of a document. Every scalar becomes a hole for any scalar. An array or object
// for which open is false becomes a hole for any value of its kind. The children of the others must
// be indexed. The root's depth is 0. Match invalidates the values of the root's parser.
func (s *Shape) Learn(root Value, open func(v Value, depth int) bool) {
	s.text, s.pieces, s.parser = append(s.text[:0], root.p.text...), s.pieces[:0], root.p
	s.add(s.learn(root, 0, 0, open), int32(len(s.text)), 0)
}

// learn adds the pieces that end in a value. The first begins at from. It returns where the next one begins.
func (s *Shape) learn(v Value, depth int, from int32, open func(Value, int) bool) int32 {
	n, kind := v.p.nodes[v.at], v.Kind()
	switch {
	case kind.Scalar():
		s.add(from, n.start, 0)
		return n.end
	case !open(v, depth):
		s.add(from, n.start, s.text[n.start])
		return n.end
	}
	for child := v.First(); child.Exists(); child = child.Next() {
		if kind == Object {
			child = child.Next()
		}
		from = s.learn(child, depth+1, from, open)
	}
	return from
}

func (s *Shape) add(from, to int32, bracket byte) {
	p := piece{from: from, size: to - from, bracket: bracket}
	for i, c := range s.text[from:min(to, from+16)] {
		p.words[i/8] |= uint64(c) << (i % 8 * 8)
		p.masks[i/8] |= 0xff << (i % 8 * 8)
	}
	s.pieces = append(s.pieces, p)
}

// Match reports whether a text of fewer than MaxValues bytes has the shape.
func (s *Shape) Match(text []byte) bool {
	pieces, i := s.pieces, 0
	marked := len(text) <= 64*(len(s.stops)-1) && simd.StringStops(s.stops[:], text)
	stops := (*[8 * len(s.stops)]byte)(unsafe.Pointer(&s.stops))
	for k := range pieces {
		p := &pieces[k]
		end := i + int(p.size)
		if end > len(text) {
			return false
		}
		p.start = int32(i)
		if p.size <= 16 && i+16 <= cap(text) {
			head := (*[16]byte)(text[i : i+16])
			if (binary.LittleEndian.Uint64(head[:])^p.words[0])&p.masks[0]|(binary.LittleEndian.Uint64(head[8:])^p.words[1])&p.masks[1] != 0 {
				return false
			}
		} else if string(text[i:end]) != string(s.text[p.from:][:p.size]) {
			return false
		}
		if last := k == len(pieces)-1; last || end == len(text) {
			return last && end == len(text)
		}
		switch c := text[end]; {
		case p.bracket != 0:
			if c != p.bracket {
				return false
			}
			i = s.parser.scanValue(text, end, -1)
		case c == '"':
			if i = end + 1; marked {
				const reach = 56 // the bits that one load has at any bit offset
				i += bits.TrailingZeros64(binary.LittleEndian.Uint64(stops[i>>3:])>>(i&7) | 1<<reach)
			}
			if i < len(text) && text[i] == '"' {
				i++
			} else {
				i, _ = stringEnd(text, i)
			}
		case c <= '9':
			i = numberEnd(text, end)
		default:
			i = wordEnd(text, end)
		}
		if i < 0 {
			return false
		}
	}
	return false
}

// Anchor is a place in a Shape.
type Anchor struct{ piece, offset int32 }

// Anchors returns the start and the end of a value of the document that was learned. The value must
// not lie inside a hole.
func (s *Shape) Anchors(v Value) (start, end Anchor) {
	anchor := func(at int32) Anchor {
		k := sort.Search(len(s.pieces), func(k int) bool { return s.pieces[k].from > at }) - 1
		return Anchor{int32(k), at - s.pieces[k].from}
	}
	return anchor(v.p.nodes[v.at].start), anchor(v.p.nodes[v.at].end)
}

// Offset returns where an anchor is in the text for which Match has just returned true.
func (s *Shape) Offset(a Anchor) int32 { return s.pieces[a.piece].start + a.offset }
