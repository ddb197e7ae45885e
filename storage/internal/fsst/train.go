package fsst

import (
	"math/bits"
	"slices"
)

// roundBytes is the size of the sample in each round of training. A round can double the length of a symbol. The first
// rounds find frequent symbols, for which few bytes are enough.
var roundBytes = []int{1 << 10, 2 << 10, 4 << 10, 4 << 10, 8 << 10, 8 << 10, 12 << 10, 16 << 10, 24 << 10}

const (
	// pieceBytes is the most that a sample takes from one string.
	pieceBytes = 512
	// A token is a code, or firstLiteral plus an escaped byte.
	firstLiteral = 256
	tokenBits    = 9
	tokens       = 1 << tokenBits
)

// The weights favour a symbol of the table, because pairs overlap, and so count the same savings twice.
const (
	keptWeight, newWeight = 3, 2
	// mostSaved bounds the codes that one use of a symbol counts as saving. A rare long symbol would never leave otherwise.
	mostSaved = 4
)

// candidate is a possible symbol.
type candidate struct {
	text   text
	length int
}

func (c *candidate) first() byte { return c.text.bytes()[0] }

// sample is some strings and their codes.
type sample struct {
	data, codes []byte
	offsets     []int32
	lengths     []int64
}

func (s *sample) reset() {
	s.data, s.offsets, s.lengths = s.data[:0], append(s.offsets[:0], 0), s.lengths[:0]
}

func (s *sample) add(piece []byte) {
	s.data = append(s.data, piece...)
	s.offsets, s.lengths = append(s.offsets, int32(len(s.data))), append(s.lengths, 0)
}

func (s *sample) encode(e *Encoder) { s.codes = e.Encode(s.codes[:0], s.data, s.offsets, s.lengths) }

// counts says how often a sample has each token, and each pair of adjacent ones.
type counts struct {
	seen    []uint32 // the pairs that are not 0
	sample  sample
	ranked  []uint64 // see rank
	chosen  []candidate
	singles [tokens]uint16
	pairs   [tokens * tokens]uint16
}

// Train makes the table from samples of strings, which lie between the offsets in data. The result depends only on them.
func (e *Encoder) Train(data []byte, offsets []int32) {
	e.setSymbols(nil)
	first, total := int(offsets[0]), int(offsets[len(offsets)-1]-offsets[0])
	s, draw := &e.counts.sample, uint64(0)
	for _, size := range roundBytes {
		for s.reset(); len(s.data) < min(size, max(total/64, roundBytes[2]), 4*total); {
			draw += 0x9e3779b97f4a7c15 // The multiples of the golden ratio follow no period of the strings.
			from, to := pieceAt(offsets, draw, first, total)
			s.add(data[from:to])
		}
		s.encode(e)
		codes := s.codes
		for _, n := range s.lengths {
			e.counts.add(codes[:n])
			codes = codes[n:]
		}
		e.setSymbols(e.choose(e.rank()))
	}
}

// pieceAt returns the piece of a string that a random number selects. It is not empty.
func pieceAt(offsets []int32, draw uint64, first, total int) (from, to int) {
	row, rest := bits.Mul64(draw, uint64(len(offsets)-1))
	if from, to = int(offsets[row]), int(offsets[row+1]); 0 < to-from && to-from <= pieceBytes {
		return from, to
	}
	at, _ := bits.Mul64(rest, uint64(total))
	end, _ := slices.BinarySearch(offsets, int32(first+int(at)+1))
	from = int(offsets[end-1])
	from += (first + int(at) - from) / pieceBytes * pieceBytes
	return from, min(from+pieceBytes, int(offsets[end]))
}

// add counts the tokens of one string.
func (c *counts) add(codes []byte) {
	for i, last := 0, -1; i < len(codes); i++ {
		token := int(codes[i])
		if token == escape {
			i++
			token = firstLiteral + int(codes[i])
		}
		c.singles[token]++
		if last >= 0 {
			pair := last<<tokenBits | token
			c.pairs[pair]++
			if c.pairs[pair] == 1 {
				c.seen = append(c.seen, uint32(pair))
			}
		}
		last = token
	}
}

// rank resets the counts, and returns the candidates in ascending order of the bytes that they save. Each has that gain in
// its high half, and a pair of tokens in the low one. The second token of a single one is the escape, which has no text.
func (e *Encoder) rank() []uint64 {
	c := &e.counts
	c.ranked = c.ranked[:0]
	// A symbol saves about the codes of its text without the first byte, or without the last.
	s := &c.sample
	s.reset()
	for code := 0; e.Lengths[code] > 0; code++ {
		symbol := e.text(code).bytes()[:e.Lengths[code]]
		s.add(symbol[1:])
		s.add(symbol[:len(symbol)-1])
	}
	s.encode(e)
	for token, n := range c.singles {
		saved := int64(2) // A single byte saves an escape, which also takes time.
		if token < escape && e.Lengths[token] > 1 {
			saved = min(s.lengths[2*token], s.lengths[2*token+1], mostSaved)
		}
		if n > 0 {
			c.ranked = append(c.ranked, uint64(saved)*uint64(n)*keptWeight<<32|uint64(token<<tokenBits|escape))
		}
	}
	for _, pair := range c.seen {
		if n := uint64(c.pairs[pair]); n > 2 {
			c.ranked = append(c.ranked, (n-1)*newWeight<<32|uint64(pair))
		}
		c.pairs[pair] = 0
	}
	c.singles, c.seen = [tokens]uint16{}, c.seen[:0]
	slices.Sort(c.ranked)
	return c.ranked
}

func (e *Encoder) textOf(token int) candidate {
	if token >= firstLiteral {
		return candidate{text{uint64(token - firstLiteral)}, 1}
	}
	return candidate{e.Texts[token], int(e.Lengths[token])}
}

// choose returns the best of the ranked candidates.
func (e *Encoder) choose(ranked []uint64) []candidate {
	chosen := e.counts.chosen[:0]
	var starting [256]int
	for i := len(ranked) - 1; i >= 0 && len(chosen) < escape; i-- {
		s, second := e.textOf(int(ranked[i]>>tokenBits%tokens)), e.textOf(int(ranked[i]%tokens))
		if s.length+second.length <= MaxSymbol && starting[s.first()] < groupSymbols {
			starting[s.first()]++
			s.length += copy(s.text.bytes()[s.length:], second.text.bytes()[:second.length])
			chosen = append(chosen, s)
		}
	}
	e.counts.chosen = chosen
	return chosen
}
