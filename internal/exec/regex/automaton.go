package regex

import (
	"bytes"
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"strconv"
	"unicode/utf8"
)

// Limits of the automata of one pattern. Beyond them, the pattern's other matchers search.
const (
	maxAutomataBytes   = 2 << 20
	maxAutomataProgram = 1 << 12 // instructions of one automaton
	maxAutomataText    = 1 << 20 // bytes that one scan reads without a check for cancellation
)

// automata holds what the automata of a pattern and of its parts share.
type automata struct {
	*alphabet
	words  []rune // by group of the translated pattern, the letter of its word constraint or 0
	inWord func(rune) bool
	spent  int // bytes
	// full says that a limit was passed. The results of all scans since the last check of it are void.
	full bool
}

// newAutomata returns nil for a large pattern, and for one with backreferences or lookaround.
func newAutomata(t *translator, re *syntax.Regexp) *automata {
	tooLarge := size(re) > maxAutomataProgram
	if tooLarge || slices.ContainsFunc(t.constraints, func(c constraint) bool { return c.word == 0 }) {
		return nil
	}
	all := &automata{}
	for _, name := range re.CapNames() {
		var word rune
		if index, err := strconv.Atoi(name); err == nil {
			word, all.inWord = t.constraints[index].word, t.dialect.inWord
		}
		all.words = append(all.words, word)
	}
	d := distinctions{inWord: all.inWord}
	d.collect(re)
	all.alphabet = newAlphabet(&d)
	if all.alphabet == nil {
		return nil
	}
	return all
}

// size counts the operators and the literal characters of a pattern.
func size(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += size(sub)
	}
	return n
}

// spend counts memory against the limit, and reports whether it fits.
func (all *automata) spend(bytes int) bool {
	all.spent += bytes
	all.full = all.full || all.spent > maxAutomataBytes
	return !all.full
}

// transition is what a symbol does in a state. It holds the row of the next state above some flags, or is 0 if it is
// not computed yet.
type transition uint32

const (
	computed transition = 1 << iota
	accepts             // a match ends before the symbol
	dies                // no match includes the symbol
	stays               // the next state is the same
	jumps               // besides, all characters do the same, except at most one in ASCII

	flagBits = iota
)

// noExit is the exit of a state that no character leaves.
const noExit = utf8.RuneSelf

// automaton is a deterministic finite automaton that finds where the matches from a given offset end. It knows no
// groups. Its states are made when a text first reaches them.
type automaton struct {
	*automata
	prog     *syntax.Prog
	backward bool

	// table has a row for each state, with a transition for each symbol.
	table  []transition
	states []state
	rows   map[string]uint32 // by the encoding of a state
	// entries has the transition into the first state, by the symbol that precedes the scan.
	entries []transition
	// exits has, at the row of a state with transitions that jump, the byte that ends the jump.
	exits []byte
}

// state is a set of instructions at which the program may be. Their assertions are still open, because those depend
// on the next character.
type state struct {
	instructions []uint32
	previous     rune // the neighbour of the last symbol
}

// compile makes the automaton of a part of the pattern.
func (all *automata) compile(re *syntax.Regexp, backward bool) *automaton {
	const instructionBytes = 40
	re = cloned(re)
	if backward {
		reverse(re)
	}
	prog, err := syntax.Compile(re.Simplify())
	if err != nil || len(prog.Inst) > maxAutomataProgram || !all.spend(instructionBytes*len(prog.Inst)) {
		all.full, prog = true, &syntax.Prog{Inst: []syntax.Inst{{Op: syntax.InstFail}}}
	}
	a := &automaton{automata: all, prog: prog, backward: backward, rows: map[string]uint32{}, entries: make([]transition, len(all.samples))}
	a.addRow(state{}) // Row 0 is the state without instructions.
	return a
}

func (a *automaton) addRow(s state) uint32 {
	row := uint32(len(a.table))
	a.states = append(a.states, s)
	a.table = append(a.table, make([]transition, len(a.samples))...)
	a.exits = append(a.exits, make([]byte, len(a.samples))...)
	return row
}

// into returns a transition to a state, which it adds if it is new.
func (a *automaton) into(s state) transition {
	const stateBytes, symbolBytes = 96, 5
	if len(s.instructions) == 0 {
		return computed | dies
	}
	slices.Sort(s.instructions)
	s.instructions = slices.Compact(s.instructions)
	key := binary.LittleEndian.AppendUint32(nil, uint32(s.previous))
	for _, pc := range s.instructions {
		key = binary.LittleEndian.AppendUint32(key, pc)
	}
	row, known := a.rows[string(key)]
	if !known {
		if !a.spend(stateBytes + 2*len(key) + symbolBytes*len(a.samples)) {
			return computed | dies
		}
		row = a.addRow(s)
		a.rows[string(key)] = row
	}
	return transition(row)<<flagBits | computed
}

// enter returns the row at which a scan starts behind a symbol.
func (a *automaton) enter(previous symbol) uint32 {
	if a.entries[previous] == 0 {
		a.addEntry(previous)
	}
	return uint32(a.entries[previous] >> flagBits)
}

func (a *automaton) addEntry(previous symbol) {
	a.entries[previous] = a.into(state{[]uint32{uint32(a.prog.Start)}, a.neighbours[previous]})
}

// next returns the transition of a symbol.
func (a *automaton) next(row uint32, s symbol) transition {
	if t := a.table[row+uint32(s)]; t != 0 {
		return t
	}
	return a.fill(row, s)
}

// read returns the transition and the length of the next character from an offset. A scan first looks the next byte up
// itself, which is enough for ASCII once the transition is computed.
func (a *automaton) read(row uint32, text []byte, at int) (transition, int) {
	if a.backward {
		s, n := a.before(text, at)
		return a.next(row, s), n
	}
	s, n := a.after(text, at)
	return a.next(row, s), n
}

// fill computes a transition. For one that stays it computes the whole row, which tells whether a scan can jump.
func (a *automaton) fill(row uint32, s symbol) transition {
	t := a.follow(row, s)
	a.table[row+uint32(s)] = t
	if t&stays == 0 {
		return t
	}
	for other := int(edge); other < len(a.samples); other++ {
		followed := a.follow(row, symbol(other))
		a.table[int(row)+other] = followed
	}
	transitions := a.table[row:][:len(a.samples)]
	for _, candidate := range []transition{t &^ accepts, t | accepts} {
		if exit, ok := a.onlyExit(transitions, candidate); ok {
			a.exits[row] = exit
			for i := range transitions {
				if transitions[i] == candidate {
					transitions[i] |= jumps
				}
			}
		}
	}
	return transitions[s]
}

// onlyExit returns the one character whose transition is not t, or noExit. It reports false if there are more, or
// if that one is beyond ASCII.
func (a *automaton) onlyExit(transitions []transition, t transition) (exit byte, ok bool) {
	exit = noExit
	for i, s := range a.ranges { // The first ranges are the characters of ASCII.
		if transitions[s] == t {
			continue
		}
		if i >= utf8.RuneSelf || exit != noExit {
			return 0, false
		}
		exit = byte(i)
	}
	return exit, true
}

// follow runs the program from a state over one symbol.
func (a *automaton) follow(row uint32, s symbol) transition {
	from, to := a.states[int(row)/len(a.samples)], state{previous: a.neighbours[s]}
	before, after := from.previous, to.previous
	if a.backward {
		before, after = after, before
	}
	var flags transition
	seen := make([]bool, len(a.prog.Inst))
	for open := slices.Clone(from.instructions); len(open) > 0; {
		pc := open[len(open)-1]
		open = open[:len(open)-1]
		if seen[pc] {
			continue
		}
		seen[pc] = true
		switch inst := &a.prog.Inst[pc]; inst.Op {
		case syntax.InstMatch:
			flags = accepts
		case syntax.InstFail:
		case syntax.InstAlt:
			open = append(open, inst.Out, inst.Arg)
		case syntax.InstNop, syntax.InstEmptyWidth, syntax.InstCapture:
			if a.passes(inst, before, after) {
				open = append(open, inst.Out)
			}
		default:
			if s != edge && inst.MatchRune(a.samples[s]) {
				to.instructions = append(to.instructions, inst.Out)
			}
		}
	}
	t := a.into(to) | flags
	if t&dies == 0 && uint32(t>>flagBits) == row {
		t |= stays
	}
	return t
}

// passes reports whether an instruction that reads nothing holds between two characters.
func (a *automaton) passes(inst *syntax.Inst, before, after rune) bool {
	switch {
	case inst.Op == syntax.InstEmptyWidth:
		return inst.MatchEmptyWidth(before, after)
	case inst.Op == syntax.InstCapture && a.words[inst.Arg/2] != 0:
		return wordConstraintHolds(a.words[inst.Arg/2], a.inWord(before), a.inWord(after))
	}
	return true
}

// end returns the end of the longest or the shortest match between two offsets that begins at the first, or -1. It
// also returns how far it has read.
func (a *automaton) end(text []byte, at, to int, prefer preference) (end, read int) {
	previous, _ := a.before(text, at)
	row, symbols := a.enter(previous), &a.bytes
	end = -1
	for within := text[:to]; at < len(within); {
		t, n := a.table[row+uint32(symbols[within[at]])], 1
		if t&(1<<flagBits-1) == computed {
			row, at = uint32(t>>flagBits), at+1
			continue
		}
		if t == 0 {
			t, n = a.read(row, text, at)
		}
		if t&accepts != 0 {
			end = at
			if prefer == shortest {
				return end, at
			}
		}
		if t&dies != 0 {
			return end, at
		}
		row, at = uint32(t>>flagBits), at+n
		if t&stays != 0 && at < to {
			past := a.skip(within, at, t)
			if t&accepts != 0 && past > at {
				_, last := utf8.DecodeLastRune(text[:past])
				end = past - last
			}
			at = past
		}
	}
	if t, _ := a.read(row, text, to); t&accepts != 0 {
		end = to
	}
	return end, to
}

// skip passes characters that have a transition which stays.
func (a *automaton) skip(text []byte, at int, t transition) int {
	row := uint32(t >> flagBits)
	if t&jumps == 0 {
		transitions, symbols := a.table[row:], &a.bytes
		for at < len(text) && transitions[symbols[text[at]]] == t {
			at++
		}
		return at
	}
	if exit := a.exits[row]; exit != noExit {
		if n := bytes.IndexByte(text[at:], exit); n >= 0 {
			return at + n
		}
	}
	return len(text)
}

// matches reports whether the text between two offsets is a match.
func (a *automaton) matches(text []byte, from, to int) bool {
	end, _ := a.end(text, from, to, longest)
	return end == to
}

// appendEnds appends the ends of all matches between two offsets that begin at the first, in ascending order.
func (a *automaton) appendEnds(ends []int, text []byte, at, to int) []int {
	previous, _ := a.before(text, at)
	for row := a.enter(previous); ; {
		t, n := transition(0), 1
		if at < len(text) {
			t = a.table[row+uint32(a.bytes[text[at]])]
		}
		if t == 0 {
			t, n = a.read(row, text, at)
		}
		if t&accepts != 0 {
			ends = append(ends, at)
		}
		if t&dies != 0 || at+n > to {
			return ends
		}
		row, at = uint32(t>>flagBits), at+n
	}
}

// appendStarts appends the starts of all matches between two offsets that end at the second, in ascending order. The
// automaton must run backward.
func (a *automaton) appendStarts(starts []int, text []byte, from, at int) []int {
	previous, _ := a.after(text, at)
	for row, old := a.enter(previous), len(starts); ; {
		t, n := transition(0), 1
		if at > 0 {
			t = a.table[row+uint32(a.bytes[text[at-1]])]
		}
		if t == 0 {
			t, n = a.read(row, text, at)
		}
		if t&accepts != 0 {
			starts = append(starts, at)
		}
		if t&dies != 0 || at-n < from {
			slices.Reverse(starts[old:])
			return starts
		}
		row, at = uint32(t>>flagBits), at-n
	}
}
