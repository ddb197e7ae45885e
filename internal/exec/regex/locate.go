package regex

import (
	"regexp/syntax"
	"unicode/utf8"
)

// locator finds the bounds of the leftmost match with automata, in time linear in the text.
type locator struct {
	re       *syntax.Regexp
	forward  *automaton
	anchored bool
	opens    [256]bool // the bytes before which a match may start
	// backward matches the pattern with any text behind it. It is made when a search first needs it.
	backward *automaton
	starts   []int
}

func newLocator(all *automata, re *syntax.Regexp) *locator {
	l := &locator{re: re, forward: all.compile(re, false)}
	l.anchored = l.forward.prog.StartCond()&syntax.EmptyBeginText != 0
	if l.anchored {
		return l
	}
	for previous := int(edge); previous < len(all.samples); previous++ {
		row := l.forward.enter(symbol(previous))
		for b, s := range all.bytes {
			fails := s != undecoded && l.forward.next(row, s)&(accepts|dies) == dies
			l.opens[b] = l.opens[b] || !fails && utf8.RuneStart(byte(b))
		}
	}
	return l
}

// locate returns the longest or the shortest of the matches with the first start at or after an offset. The end is -1
// if there is none.
//
// It tries one start after the other. Failed attempts may read the same text again and again, so after too much of
// that, one backward scan finds the start.
func (l *locator) locate(text []byte, from int, prefer preference) (start, end int) {
	if l.anchored {
		end, _ = l.forward.end(text, from, len(text), prefer)
		return from, end
	}
	const attemptCost = 4 // as bytes read
	budget := 32 + 2*(len(text)-from)
	for start = from; budget >= 0; start++ {
		for start < len(text) && !l.opens[text[start]] {
			start++
		}
		end, read := l.forward.end(text, start, len(text), prefer)
		if end >= 0 || start == len(text) {
			return start, end
		}
		budget -= attemptCost + read - start
	}
	return l.locateBackward(text, from, prefer)
}

func (l *locator) locateBackward(text []byte, from int, prefer preference) (start, end int) {
	if l.backward == nil {
		anyText := &syntax.Regexp{Op: syntax.OpStar, Sub: []*syntax.Regexp{{Op: syntax.OpAnyChar}}}
		l.backward = l.forward.compile(&syntax.Regexp{Op: syntax.OpConcat, Sub: []*syntax.Regexp{l.re, anyText}}, true)
	}
	l.starts = l.backward.appendStarts(l.starts[:0], text, from, len(text))
	if len(l.starts) == 0 {
		return from, -1
	}
	end, _ = l.forward.end(text, l.starts[0], len(text), prefer)
	return l.starts[0], end
}
