package regex

import (
	"bytes"
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// straight is a pattern that is one sequence of literals, optional literals and greedily repeated classes. Most patterns
// that extract a part of a text are. If each step can take all that it wants, the result is the first match, and
// finding it needs no backtracking.
type straight struct {
	steps []straightStep
	// groups has, for each group of the user, its first step and the one behind its last.
	groups []stepRange
	// forced is the number of leading steps that have no choice: taking less would fail at the next step.
	forced int
	starts []int // the offset of each step in the last pass, and that of the end
}

type stepRange struct {
	from, to int
	optional bool // the group takes no part if it is empty
}

type stepKind uint8

const (
	literalStep stepKind = iota
	characterStep
	runStep // of any number of characters
	beginStep
	endStep
)

type straightStep struct {
	kind     stepKind
	optional bool // it may take nothing
	text     []byte
	// word and mask compare a literal of up to eight bytes at once. The mask of a longer one is 0.
	word, mask uint64
	members    *syntax.Inst
	class      *charClass // of the members; set by prepare
}

const maxStraightSteps = 64

// newStraight returns nil for another kind of pattern.
func newStraight(re *syntax.Regexp) *straight {
	s := &straight{groups: make([]stepRange, re.MaxCap())}
	if !s.add(re) {
		return nil
	}
	for s.forced < len(s.steps) && s.isForced(s.forced) {
		s.forced++
	}
	return s
}

// add appends the steps of a pattern, and reports whether it is straight.
func (s *straight) add(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !s.add(sub) })
	case syntax.OpCapture:
		from := len(s.steps)
		ok := s.add(re.Sub[0])
		s.groups[re.Cap-1] = stepRange{from: from, to: len(s.steps)}
		return ok
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		return re.Flags&syntax.NonGreedy == 0 && s.addLoop(re)
	case syntax.OpBeginText:
		return s.push(straightStep{kind: beginStep})
	case syntax.OpEndText:
		return s.push(straightStep{kind: endStep})
	case syntax.OpLiteral:
		if isExact(re) {
			return s.push(literalOf(re, false))
		}
		return !slices.ContainsFunc(re.Rune, func(c rune) bool {
			return !s.push(straightStep{kind: characterStep, members: membersOf(&syntax.Regexp{Op: re.Op, Flags: re.Flags, Rune: []rune{c}})})
		})
	}
	members := membersOf(re)
	return members != nil && s.push(straightStep{kind: characterStep, members: members})
}

func (s *straight) addLoop(re *syntax.Regexp) bool {
	body := re.Sub[0]
	least, most := rounds(re)
	if least == 0 && most == 1 {
		if body.Op == syntax.OpCapture && isExact(body.Sub[0]) {
			s.groups[body.Cap-1] = stepRange{from: len(s.steps), to: len(s.steps) + 1, optional: true}
			body = body.Sub[0]
		}
		if isExact(body) {
			return s.push(literalOf(body, true))
		}
	}
	members := membersOf(body)
	if members == nil {
		return false
	}
	singles := most
	if most < 0 {
		singles = least - 1
	}
	for round := range singles {
		if !s.push(straightStep{kind: characterStep, members: members, optional: round >= least}) {
			return false
		}
	}
	return most >= 0 || s.push(straightStep{kind: runStep, members: members, optional: least == 0})
}

func (s *straight) push(step straightStep) bool {
	s.steps = append(s.steps, step)
	return len(s.steps) <= maxStraightSteps
}

// isExact reports whether a pattern is a literal that matches only its own bytes.
func isExact(re *syntax.Regexp) bool {
	return re.Op == syntax.OpLiteral && !slices.ContainsFunc(re.Rune, func(c rune) bool {
		return c == utf8.RuneError || !utf8.ValidRune(c) || re.Flags&syntax.FoldCase != 0 && unicode.SimpleFold(c) != c
	})
}

func literalOf(re *syntax.Regexp, optional bool) straightStep {
	step := straightStep{kind: literalStep, optional: optional, text: []byte(string(re.Rune))}
	var word [8]byte
	if n := copy(word[:], step.text); n == len(step.text) {
		step.word, step.mask = binary.LittleEndian.Uint64(word[:]), 1<<(8*n)-1
	}
	return step
}

// membersOf returns the instruction of a pattern that matches one character, or nil for another pattern.
func membersOf(re *syntax.Regexp) *syntax.Inst {
	switch {
	case re.Op == syntax.OpCharClass:
		return &syntax.Inst{Op: syntax.InstRune, Rune: re.Rune}
	case re.Op == syntax.OpAnyChar:
		return &syntax.Inst{Op: syntax.InstRune, Rune: []rune{0, unicode.MaxRune}}
	case re.Op == syntax.OpAnyCharNotNL:
		return &syntax.Inst{Op: syntax.InstRune, Rune: []rune{0, '\n' - 1, '\n' + 1, unicode.MaxRune}}
	case re.Op == syntax.OpLiteral && len(re.Rune) == 1:
		return &syntax.Inst{Op: syntax.InstRune, Rune: re.Rune, Arg: uint32(re.Flags & syntax.FoldCase)}
	}
	return nil
}

// isForced reports whether a step has one width, or is followed by a literal with which it cannot begin.
func (s *straight) isForced(i int) bool {
	step := &s.steps[i]
	if !step.optional && step.kind != runStep {
		return true
	}
	if i+1 == len(s.steps) || s.steps[i+1].kind != literalStep || s.steps[i+1].optional {
		return false
	}
	next := s.steps[i+1].text
	if step.kind == literalStep {
		return step.text[0] != next[0]
	}
	c, _ := utf8.DecodeRune(next)
	return !step.members.MatchRune(c)
}

// isOrdered reports whether a pattern is straight, and its first match is the longest and has each boundary between steps as
// far right as any match. Those are PostgreSQL's groups.
//
// Two matches whose steps take one character at a time cannot cross without meeting, so one match is ahead of all others
// throughout. With an optional literal of several characters, a match can overtake another, as in a?(?:ab)?. That needs
// a choice before it.
func isOrdered(re *syntax.Regexp) bool {
	s := newStraight(re)
	if s == nil {
		return false
	}
	return s.forced == len(s.steps) || !slices.ContainsFunc(s.steps[s.forced+1:], func(step straightStep) bool {
		return step.optional && utf8.RuneCount(step.text) > 1
	})
}

// prepare makes what pass needs.
func (s *straight) prepare() {
	s.starts = make([]int, len(s.steps)+1)
	for i := range s.steps {
		if step := &s.steps[i]; step.members != nil {
			step.class = newCharClass(step.members)
		}
	}
}

// pass lets each step take all that it can, from an offset on. It returns the number of steps that matched, and the offset
// behind them. If all did, it stores the match.
func (s *straight) pass(text []byte, at int, match []int) (matched, end int) {
	steps := s.steps
	starts := s.starts[:len(steps)+1]
	for i := range steps {
		step, n := &steps[i], 0
		starts[i] = at
		switch step.kind {
		case literalStep:
			if step.mask == 0 || at+8 > len(text) {
				n = step.widthIn(text[at:])
			} else if width := len(step.text); binary.LittleEndian.Uint64(text[at:])&step.mask == step.word {
				n = width
			}
		case runStep:
			n = step.class.skip(text, at) - at
		case characterStep:
			n = step.class.width(text, at)
		case beginStep:
			if at == 0 {
				continue
			}
		case endStep:
			if at == len(text) {
				continue
			}
		}
		if !step.optional && n == 0 {
			return i, at
		}
		at += n
	}
	starts[len(steps)] = at
	match[0], match[1] = starts[0], at
	for i, group := range s.groups {
		from, to := starts[group.from], starts[group.to]
		if group.optional && from == to {
			from, to = -1, -1
		}
		match[2*i+2], match[2*i+3] = from, to
	}
	return len(steps), at
}

// widthIn returns the length of a literal if a text begins with it, and otherwise 0.
func (step *straightStep) widthIn(text []byte) int {
	if bytes.HasPrefix(text, step.text) {
		return len(step.text)
	}
	return 0
}
