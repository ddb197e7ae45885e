package regex

import (
	"regexp/syntax"
	"unicode/utf8"
)

// varies is the width of a pattern whose matches may differ in length.
const varies = -1

// widthOf returns the length in bytes of all matches of a pattern, or varies.
func widthOf(re *syntax.Regexp) (width int) {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginLine, syntax.OpEndLine, syntax.OpBeginText, syntax.OpEndText:
		return 0
	case syntax.OpCharClass:
		if len(re.Rune) > 0 && re.Rune[len(re.Rune)-1] < utf8.RuneSelf {
			return 1
		}
	case syntax.OpLiteral:
		if isExact(re) {
			return len(string(re.Rune))
		}
	case syntax.OpRepeat:
		if round := widthOf(re.Sub[0]); re.Min == re.Max && round != varies {
			return re.Min * round
		}
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			part := widthOf(sub)
			if part == varies {
				return varies
			}
			width += part
		}
		return width
	}
	return varies
}

// guess lets each child of a sequence, from a given one on, take the text that it prefers, whatever follows. If the last
// child then matches what is left, those are PostgreSQL's boundaries, found in one pass. guess stores them in
// p.guesses, and reports whether that is so.
func (d *dissector) guess(p *part, child, from, to int) bool {
	last := len(p.children) - 1
	for i := child; i < last; i++ {
		if c := p.children[i]; i == child && c.width != varies {
			from += c.width // It is known to match here.
		} else {
			from, _ = d.automaton(c, false).end(d.text, from, to, c.prefer)
		}
		if from < 0 || from > to {
			return false
		}
		p.guesses[i] = from
	}
	return d.automaton(p.children[last], false).matches(d.text, from, to)
}

// guessBoundary is boundary without lists. It succeeds if a part has a fixed width, or if the left one can have the text
// that it prefers.
func (d *dissector) guessBoundary(left, right *part, prefer preference, from, to int) (at int, found bool) {
	switch {
	case d.automata.full: // The parts may not match.
		return to, true
	case left.width != varies:
		return from + left.width, true
	case right.width != varies:
		return to - right.width, true
	}
	at, _ = d.automaton(left, false).end(d.text, from, to, prefer)
	return at, at >= 0 && d.automaton(right, false).matches(d.text, at, to)
}
