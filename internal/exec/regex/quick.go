package regex

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// quickMatcher runs the program of package regexp by backtracking. It compares literals and
// scans repeated classes in tight loops. It gives up after a number of steps that is linear
// in the text, and package regexp then repeats the search. The text must be valid UTF-8.
type quickMatcher struct {
	steps    []quickStep // by instruction
	start    int32
	anchored bool
	prefix   []byte     // of every match
	leading  *charClass // a repetition that every match starts with, or nil
	only     *charClass // set if the whole pattern is one or more of this class, without groups
	straight *straight  // may be nil
	groups   []int
	stack    []choice
	budget   int
	end      int // at which the match must end, or anyEnd
}

const (
	maxQuickProgram = 1000 // instructions
	maxQuickSteps   = 1 << 16
	anyEnd          = -1
	// A greedy repetition of one class, and consecutive characters, are single steps.
	instRepeat, instLiteral = syntax.InstRuneAny, syntax.InstRune1
)

type quickStep struct {
	op       syntax.InstOp
	out, arg int32
	text     []byte
	class    *charClass
	first    *[256]bool // the bytes with which a match from here can start; nil for any or none
}

// choice is a backtracking point. With op InstCapture, it restores groups[step].
type choice struct {
	op              syntax.InstOp
	step, at, floor int32 // a repetition goes on at each offset from at down to floor
}

// charClass is a set of characters.
type charClass struct {
	inst   *syntax.Inst
	bytes  [256]bool // of the characters that are members whatever follows
	mixed  bool      // some characters beyond ASCII are members, and some are not
	others []byte    // the bytes that are no members, if there is at most one; else nil
}

func newCharClass(inst *syntax.Inst) *charClass {
	c, n := &charClass{inst: inst}, len(inst.Rune)
	all := n > 1 && inst.Rune[n-2] <= utf8.RuneSelf && inst.Rune[n-1] == unicode.MaxRune
	c.mixed = !all && (n == 1 || n > 1 && inst.Rune[n-1] >= utf8.RuneSelf)
	for b := range c.bytes {
		c.bytes[b] = all && b >= utf8.RuneSelf || b < utf8.RuneSelf && inst.MatchRune(rune(b))
	}
	if first := slices.Index(c.bytes[:], false); first < 0 {
		c.others = []byte{}
	} else if !slices.Contains(c.bytes[first+1:], false) {
		c.others = []byte{byte(first)}
	}
	return c
}

// width returns the length of the member at an offset, or 0.
func (c *charClass) width(text []byte, at int) int {
	switch {
	case at >= len(text):
	case text[at] >= utf8.RuneSelf:
		if r, n := utf8.DecodeRune(text[at:]); c.inst.MatchRune(r) {
			return n
		}
	case c.bytes[text[at]]:
		return 1
	}
	return 0
}

// skip returns the offset after the members that follow at.
func (c *charClass) skip(text []byte, at int) int {
	if c.others != nil && at < len(text) {
		if len(c.others) > 0 {
			if n := bytes.IndexByte(text[at:], c.others[0]); n >= 0 {
				return at + n
			}
		}
		return len(text)
	}
	for {
		for at < len(text) && c.bytes[text[at]] {
			at++
		}
		if !c.mixed {
			return at
		}
		n := c.width(text, at)
		if at += n; n == 0 {
			return at
		}
	}
}

// newQuickMatcher returns nil for a large pattern.
func newQuickMatcher(pattern string, groups int) *quickMatcher {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	prog, err := syntax.Compile(parsed.Simplify())
	if err != nil || len(prog.Inst) > maxQuickProgram {
		return nil
	}
	m := &quickMatcher{steps: make([]quickStep, len(prog.Inst)), start: int32(prog.Start), groups: make([]int, 2*groups+2)}
	m.straight = newStraight(parsed)
	if m.straight != nil {
		m.straight.prepare()
	}
	prefix, _ := prog.Prefix()
	m.prefix, m.anchored = []byte(prefix), prog.StartCond()&syntax.EmptyBeginText != 0
	for pc := range prog.Inst {
		inst, s := &prog.Inst[pc], &m.steps[pc]
		*s = quickStep{op: inst.Op, out: int32(inst.Out), arg: int32(inst.Arg)}
		if inst.Op >= syntax.InstRune {
			s.op, s.class = syntax.InstRune, newCharClass(inst)
		}
		// A cycle always passes an alternative.
		for ; inst.Op == syntax.InstRune1 && utf8.ValidRune(inst.Rune[0]); inst = &prog.Inst[inst.Out] {
			s.op, s.out, s.text = instLiteral, int32(inst.Out), utf8.AppendRune(s.text, inst.Rune[0])
		}
	}
	for pc := range m.steps {
		s := &m.steps[pc]
		if body := &prog.Inst[s.out]; s.op == syntax.InstAlt && body.Op >= syntax.InstRune && int(body.Out) == pc {
			s.op, s.class, s.out = instRepeat, m.steps[s.out].class, s.arg
		}
	}
	for pc := range m.steps {
		if first := new([256]bool); m.addFirst(first, int32(pc), make([]bool, len(m.steps))) {
			m.steps[pc].first = first
		}
	}
	s := &m.steps[m.start]
	for s.op == syntax.InstCapture {
		s = &m.steps[s.out]
	}
	if s.op == instRepeat || s.op == syntax.InstRune && m.steps[s.out].op == instRepeat && m.steps[s.out].class == s.class {
		m.leading = s.class
		if groups == 0 && s.op == syntax.InstRune && m.steps[m.steps[s.out].out].op == syntax.InstMatch {
			m.only = s.class
		}
	}
	return m
}

// addFirst adds the bytes with which a match from a step can start. It returns false if the
// match can be empty.
func (m *quickMatcher) addFirst(first *[256]bool, pc int32, seen []bool) bool {
	s := &m.steps[pc]
	if seen[pc] {
		return true
	}
	seen[pc] = true
	if s.class != nil {
		for b, member := range s.class.bytes {
			first[b] = first[b] || member || s.class.mixed && b >= utf8.RuneSelf
		}
	}
	switch s.op {
	case syntax.InstMatch:
		return false
	case syntax.InstFail, syntax.InstRune, instLiteral:
		return true
	case syntax.InstAlt:
		return m.addFirst(first, s.out, seen) && m.addFirst(first, s.arg, seen)
	}
	return m.addFirst(first, s.out, seen)
}

// viable reports whether a match from the step may start at an offset.
func (s *quickStep) viable(text []byte, at int) bool {
	if at >= len(text) {
		return s.first == nil
	}
	return (s.first == nil || s.first[text[at]]) && utf8.RuneStart(text[at])
}

// find is Regexp.Find for the first alternative that matches. It returns false if it gave up.
func (m *quickMatcher) find(text []byte, from int) (match []int, decided bool) {
	m.begin(text, anyEnd)
	for at, start := from, &m.steps[m.start]; at <= len(text) && (at == 0 || !m.anchored); at++ {
		if len(m.prefix) > 0 {
			skipped := bytes.Index(text[at:], m.prefix)
			if at += skipped; skipped < 0 {
				break
			}
		} else if at = m.skipToStart(text, at); !start.viable(text, at) {
			continue
		}
		if m.attempt(text, at) {
			return m.groups, true
		}
		if m.budget < 0 {
			return nil, false
		}
		if m.leading != nil { // a later start inside the repetition would only repeat the same choices
			at = m.leading.skip(text, at)
		}
	}
	return nil, true
}

// attempt stores the match that starts at an offset, and reports whether there is one.
func (m *quickMatcher) attempt(text []byte, at int) bool {
	if s := m.straight; s != nil {
		matched, read := s.pass(text, at, m.groups)
		if matched == len(s.steps) {
			return true
		}
		m.budget -= matched + (read-at)/4
		if matched <= s.forced {
			return false
		}
	}
	end := m.run(text, at)
	m.groups[0], m.groups[1] = at, end
	return end >= 0
}

// between returns the groups of the first alternative that matches between two offsets, or nil if it gave up.
func (m *quickMatcher) between(text []byte, start, end int) []int {
	m.begin(text, end)
	if m.run(text, start) < 0 {
		return nil
	}
	m.groups[0], m.groups[1] = start, end
	return m.groups
}

func (m *quickMatcher) begin(text []byte, end int) {
	m.budget, m.end = min(64+8*len(text), maxQuickSteps), end
	for i := range m.groups {
		m.groups[i] = -1
	}
}

// eachRun is Regexp.Each for a pattern with m.only, whose first match is also its longest.
func (m *quickMatcher) eachRun(in Interrupter, text []byte, at int, fn func(m []int) (bool, error)) error {
	const runsPerCheck = 256
	for runs := 1; ; runs++ {
		if at = m.skipToStart(text, at); at >= len(text) {
			return in.Interrupted()
		}
		end := m.only.skip(text, at)
		if end == at { // a character beyond ASCII that is no member
			_, n := utf8.DecodeRune(text[at:])
			end += n
		} else {
			m.groups[0], m.groups[1] = at, end
			if more, err := fn(m.groups); !more || err != nil {
				return err
			}
		}
		if at = end; runs%runsPerCheck == 0 {
			if err := in.Interrupted(); err != nil {
				return err
			}
		}
	}
}

// skipToStart passes the bytes with which no match starts.
func (m *quickMatcher) skipToStart(text []byte, at int) int {
	if first := m.steps[m.start].first; first != nil && !m.anchored {
		for at < len(text) && !first[text[at]] {
			at++
		}
	}
	return at
}

// run returns the end of the match that starts at an offset, or -1.
func (m *quickMatcher) run(text []byte, at int) int {
	m.stack = m.stack[:0]
	for pc := m.start; m.budget >= 0; m.budget-- {
		s, ok := &m.steps[pc], true
		switch pc = s.out; s.op {
		case syntax.InstMatch:
			if m.end == anyEnd || at == m.end {
				return at
			}
			ok = false
		case syntax.InstFail:
			ok = false
		case instLiteral:
			ok, at = bytes.HasPrefix(text[at:], s.text), at+len(s.text)
		case syntax.InstRune:
			n := s.class.width(text, at)
			ok, at = n > 0, at+n
		case instRepeat:
			end := s.class.skip(text, at)
			m.budget -= (end - at) / 4
			if ok = m.steps[pc].viable(text, end); end > at {
				m.stack = append(m.stack, choice{instRepeat, pc, int32(end - 1), int32(at)})
			}
			at = end
		case syntax.InstAlt:
			if !m.steps[pc].viable(text, at) {
				pc = s.arg
			} else if m.steps[s.arg].viable(text, at) {
				m.stack = append(m.stack, choice{instRepeat, s.arg, int32(at), int32(at)})
			}
		case syntax.InstCapture:
			m.stack = append(m.stack, choice{op: s.op, step: s.arg, at: int32(m.groups[s.arg])})
			m.groups[s.arg] = at
		case syntax.InstEmptyWidth:
			switch op := syntax.EmptyOp(s.arg); op {
			case syntax.EmptyBeginText:
				ok = at == 0
			case syntax.EmptyEndText:
				ok = at == len(text)
			default:
				ok = op&^syntax.EmptyOpContext(byteAt(text, at-1), byteAt(text, at)) == 0
			}
		}
		if !ok {
			if pc, at = m.backtrack(text); at < 0 {
				break
			}
		}
	}
	return -1
}

// backtrack returns the step and the offset of the next choice. The offset is -1 without one.
func (m *quickMatcher) backtrack(text []byte) (pc int32, at int) {
	for ; len(m.stack) > 0; m.stack = m.stack[:len(m.stack)-1] {
		c := &m.stack[len(m.stack)-1]
		if c.op == syntax.InstCapture {
			m.groups[c.step] = int(c.at)
			continue
		}
		for at, next := c.at, &m.steps[c.step]; at >= c.floor; at-- {
			if next.viable(text, int(at)) {
				c.at = at - 1
				return c.step, int(at)
			}
		}
	}
	return 0, -1
}

// byteAt is enough to decide an assertion, since newlines and word characters are ASCII.
func byteAt(text []byte, at int) rune {
	if uint(at) >= uint(len(text)) {
		return -1
	}
	return rune(text[at])
}
