package regex

import (
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// symbol stands for the characters that a pattern cannot tell apart.
type symbol uint8

const (
	// undecoded is the symbol of a byte beyond ASCII, whose character is still to be read.
	undecoded symbol = iota
	// edge is the symbol of what lies beyond both ends of a text.
	edge

	maxSymbols = 256
	// maxAlphabetWork bounds the product of a pattern's sets of characters and the ranges that they make.
	maxAlphabetWork = 1 << 18
	// twoByteRunes is the number of characters that take at most two bytes.
	twoByteRunes = 1 << 11
)

// alphabet maps characters to symbols, so that a state of an automaton needs few transitions.
type alphabet struct {
	bytes   [256]symbol
	twoByte [twoByteRunes]symbol
	// The characters from starts[i] up to the next start have the symbol ranges[i].
	starts []rune
	ranges []symbol

	samples []rune // by symbol, one of its characters
	// neighbours has, by symbol, a character that satisfies the same assertions. Few of them differ.
	neighbours []rune
}

// distinctions lists what a pattern asks about a character.
type distinctions struct {
	sets       []syntax.Inst
	lines      bool            // whether it is a newline
	asciiWords bool            // whether it belongs to a word of \b
	inWord     func(rune) bool // whether it belongs to a word of \y; nil if that is not asked
}

// collect adds the distinctions of a pattern, except inWord.
func (d *distinctions) collect(re *syntax.Regexp) {
	switch re.Op {
	case syntax.OpLiteral:
		for _, c := range re.Rune {
			d.add(c, c)
			for other := unicode.SimpleFold(c); re.Flags&syntax.FoldCase != 0 && other != c; other = unicode.SimpleFold(other) {
				d.add(other, other)
			}
		}
	case syntax.OpCharClass:
		d.add(re.Rune...)
	case syntax.OpAnyCharNotNL:
		d.add('\n', '\n')
	case syntax.OpBeginLine, syntax.OpEndLine:
		d.lines = true
	case syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		d.asciiWords = true
	}
	for _, sub := range re.Sub {
		d.collect(sub)
	}
}

// add adds the set that has some pairs of a first and a last character.
func (d *distinctions) add(ranges ...rune) {
	if !slices.ContainsFunc(d.sets, func(set syntax.Inst) bool { return slices.Equal(set.Rune, ranges) }) {
		d.sets = append(d.sets, syntax.Inst{Op: syntax.InstRune, Rune: ranges})
	}
}

// neighbour returns a character that satisfies the same assertions as c.
func (d *distinctions) neighbour(c rune) rune {
	switch {
	case d.lines && c == '\n':
		return c
	case d.asciiWords && syntax.IsWordChar(c):
		return 'a'
	case d.inWord != nil && d.inWord(c):
		return 'ä'
	}
	return ' '
}

// starts returns, in ascending order, all characters that may differ from the one before them.
func (d *distinctions) starts() []rune {
	var starts []rune
	for c := range rune(utf8.RuneSelf + 1) {
		starts = append(starts, c)
	}
	sets := d.sets
	if d.inWord != nil {
		sets = append(slices.Clip(sets), syntax.Inst{Rune: wordRanges()})
	}
	for _, set := range sets {
		for pair := range slices.Chunk(set.Rune, 2) {
			starts = append(starts, pair[0], min(pair[1]+1, unicode.MaxRune))
		}
	}
	slices.Sort(starts)
	return slices.Compact(starts)
}

// newAlphabet returns nil if the pattern makes too many distinctions.
func newAlphabet(d *distinctions) *alphabet {
	a := &alphabet{starts: d.starts(), samples: []rune{undecoded: -1, edge: -1}, neighbours: []rune{undecoded: -1, edge: -1}}
	if len(a.starts)*len(d.sets) > maxAlphabetWork {
		return nil
	}
	symbols := map[string]symbol{}
	var answers []byte
	for _, c := range a.starts {
		answers = utf8.AppendRune(answers[:0], d.neighbour(c))
		for i := range d.sets {
			answer := byte('n')
			if d.sets[i].MatchRune(c) {
				answer = 'y'
			}
			answers = append(answers, answer)
		}
		s, known := symbols[string(answers)]
		if !known {
			if len(a.samples) == maxSymbols {
				return nil
			}
			s = symbol(len(a.samples))
			symbols[string(answers)] = s
			a.samples, a.neighbours = append(a.samples, c), append(a.neighbours, d.neighbour(c))
		}
		a.ranges = append(a.ranges, s)
	}
	copy(a.bytes[:utf8.RuneSelf], a.ranges)
	for c, i := rune(0), 0; c < twoByteRunes; c++ {
		if i+1 < len(a.starts) && a.starts[i+1] == c {
			i++
		}
		a.twoByte[c] = a.ranges[i]
	}
	return a
}

// of returns the symbol of a character.
func (a *alphabet) of(c rune) symbol {
	if c < twoByteRunes {
		return a.twoByte[c]
	}
	i, found := slices.BinarySearch(a.starts, c)
	if !found {
		i--
	}
	return a.ranges[i]
}

// after returns the symbol and the length of the character that starts at an offset.
func (a *alphabet) after(text []byte, at int) (symbol, int) {
	if at >= len(text) {
		return edge, 0
	}
	if s := a.bytes[text[at]]; s != undecoded {
		return s, 1
	}
	c, n := utf8.DecodeRune(text[at:])
	return a.of(c), n
}

// before returns the symbol and the length of the character that ends at an offset.
func (a *alphabet) before(text []byte, at int) (symbol, int) {
	if at <= 0 {
		return edge, 0
	}
	if s := a.bytes[text[at-1]]; s != undecoded {
		return s, 1
	}
	c, n := utf8.DecodeLastRune(text[:at])
	return a.of(c), n
}
