package regex

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"strconv"
	"unicode/utf8"

	"skein/sqlstate"
)

// Limits of one backtracking search.
const (
	maxSteps   = 200_000_000
	maxMemory  = 64 << 20
	checkSteps = 4096 // between checks of the limits and of cancellation
)

// budget counts the work of a pattern together with its lookaround constraints.
type budget struct {
	in             Interrupter
	steps, checked int
	matchers       []*backtracker
}

// begin starts the count of one search.
func (b *budget) begin(in Interrupter) { b.in, b.steps, b.checked = in, 0, 0 }

func (b *budget) check() error {
	b.checked = b.steps
	memory := 0
	for _, m := range b.matchers {
		memory += cap(m.stack)*jobBytes + cap(m.visited)*8
	}
	if b.steps > maxSteps || memory > maxMemory {
		return tooComplex()
	}
	return b.in.Interrupted()
}

func tooComplex() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the regular expression needs too much backtracking for this text").
		WithHint("Avoid backreferences, lookaround and non-greedy quantifiers, or search a shorter text.")
}

// constraint is a part of a pattern that RE2 lacks. One of group, word and look is set.
type constraint struct {
	group   int  // backreference
	word    rune // letter of \m, \M, \y or \Y
	look    *backtracker
	negated bool // look must not match
}

// job is an entry of the backtracking stack.
type job struct {
	kind jobKind
	arg  uint32
	pos  int
}

const jobBytes = 16

type jobKind uint8

const (
	branch  jobKind = iota // continue at instruction arg and offset pos
	restore                // reset capture slot arg to pos
	unvisit                // clear bit pos of visited
)

// backtracker runs a program of package regexp/syntax depth first.
type backtracker struct {
	prog     *syntax.Prog
	prefer   preference
	backward bool // the program is reversed, for lookbehind
	fold     bool
	dialect  Dialect
	// Each group of the program is either a constraint or a capturing group of the user.
	constraints []*constraint
	groups      []int
	// With backreferences, a state that failed once may succeed with other captures.
	// visited then holds only the current path, which still ends empty loops.
	backreferences bool
	forks          []int // for each branching instruction, its number among them
	forkCount      int
	budget         *budget

	origin         int      // offset at which the search began
	visited        []uint64 // one bit for each offset and branching instruction
	stack          []job
	captures, best []int
	floor          int // no path goes before this offset
}

// compile makes the backtracker of a translated pattern.
func (t *translator) compile(source string, prefer preference, backward bool) (*backtracker, error) {
	re, err := syntax.Parse(t.prefix()+source, syntax.Perl)
	if err != nil {
		return nil, syntaxError(err)
	}
	return t.compileTree(re, prefer, backward)
}

// compileTree is compile for a parsed pattern, which it may change.
func (t *translator) compileTree(re *syntax.Regexp, prefer preference, backward bool) (_ *backtracker, err error) {
	b := &backtracker{prefer: prefer, backward: backward, fold: t.fold, dialect: t.dialect, budget: &t.budget}
	t.budget.matchers = append(t.budget.matchers, b)
	for _, name := range re.CapNames() {
		b.groups = append(b.groups, len(b.captures)/2)
		var c *constraint
		if index, err := strconv.Atoi(name); err == nil {
			c = &t.constraints[index]
			b.backreferences = b.backreferences || c.group > 0
		} else {
			b.captures = append(b.captures, -1, -1)
		}
		b.constraints = append(b.constraints, c)
	}
	if backward {
		reverse(re)
	}
	b.prog, err = syntax.Compile(re.Simplify())
	if err != nil {
		return nil, syntaxError(err)
	}
	t.instructions += len(b.prog.Inst)
	if t.instructions > maxInstructions {
		return nil, invalid("the pattern is too large")
	}
	for _, inst := range b.prog.Inst {
		b.forks = append(b.forks, b.forkCount)
		if inst.Op == syntax.InstAlt {
			b.forkCount++
		}
	}
	return b, nil
}

// reverse makes a pattern match from right to left.
func reverse(re *syntax.Regexp) {
	switch re.Op {
	case syntax.OpLiteral:
		re.Rune = slices.Clone(re.Rune)
		slices.Reverse(re.Rune)
	case syntax.OpConcat:
		slices.Reverse(re.Sub)
	}
	for _, sub := range re.Sub {
		reverse(sub)
	}
}

func (b *backtracker) find(in Interrupter, text []byte, from int) ([]int, error) {
	b.budget.begin(in)
	b.reset(from)
	for {
		found, err := b.matchAt(text, from)
		switch {
		case err != nil:
			return nil, err
		case found:
			return b.best, nil
		case from == len(text):
			return nil, nil
		}
		_, n := utf8.DecodeRune(text[from:])
		from += n
	}
}

func (b *backtracker) reset(origin int) {
	b.origin, b.visited = origin, b.visited[:0]
	for i := range b.captures {
		b.captures[i] = -1
	}
}

// matchAt stores the preferred match that begins at start in best.
func (b *backtracker) matchAt(text []byte, start int) (found bool, _ error) {
	b.stack = append(b.stack[:0], job{branch, uint32(b.prog.Start), start})
	limit := len(text) // no better match ends behind it
	for len(b.stack) > 0 {
		j := b.stack[len(b.stack)-1]
		b.stack = b.stack[:len(b.stack)-1]
		switch j.kind {
		case restore:
			b.captures[j.arg] = j.pos
			continue
		case unvisit:
			b.visited[j.pos/64] &^= 1 << (j.pos % 64)
			continue
		}
		end, err := b.follow(text, j.arg, j.pos, limit)
		if err != nil {
			return false, err
		}
		if end < 0 || found && b.prefer == longest && end <= b.best[1] {
			continue
		}
		found, b.best = true, append(b.best[:0], b.captures...)
		b.best[0], b.best[1] = start, end
		if b.prefer == shortest {
			limit = end - 1
		} else if b.prefer == first || end == len(text) {
			break
		}
	}
	return found, nil
}

// reach returns the ends of all matches within two offsets, in ascending order. The matches begin at from, or
// at to if the program is reversed. The result is valid until the next search.
func (b *backtracker) reach(text []byte, from, to int) ([]int, error) {
	start := from
	if b.backward {
		start = to
	}
	b.reset(start)
	b.floor, b.best = from, b.best[:0]
	for b.stack = append(b.stack[:0], job{branch, uint32(b.prog.Start), start}); len(b.stack) > 0; {
		j := b.stack[len(b.stack)-1]
		b.stack = b.stack[:len(b.stack)-1]
		if j.kind != branch {
			continue
		}
		end, err := b.follow(text, j.arg, j.pos, to)
		if err != nil {
			return nil, err
		}
		if end >= 0 {
			b.best = append(b.best, end)
		}
	}
	slices.Sort(b.best)
	return slices.Compact(b.best), nil
}

// follow runs one path and pushes its alternatives. It returns the end of the match, or
// -1 if the path fails.
func (b *backtracker) follow(text []byte, pc uint32, pos, limit int) (_ int, err error) {
	for pos >= b.floor && pos <= limit && err == nil {
		b.budget.steps++
		if b.budget.steps-b.budget.checked > checkSteps {
			if err := b.budget.check(); err != nil {
				return -1, err
			}
		}
		inst := &b.prog.Inst[pc]
		switch inst.Op {
		case syntax.InstMatch:
			return pos, nil
		case syntax.InstFail:
			return -1, nil
		case syntax.InstNop:
		case syntax.InstAlt:
			pos, err = b.fork(pc, pos)
		case syntax.InstEmptyWidth:
			if !inst.MatchEmptyWidth(around(text, pos)) {
				return -1, nil
			}
		case syntax.InstCapture:
			if c := b.constraints[inst.Arg/2]; c == nil {
				slot := uint32(2*b.groups[inst.Arg/2]) + inst.Arg%2
				b.stack = append(b.stack, job{restore, slot, b.captures[slot]})
				b.captures[slot] = pos
			} else if inst.Arg%2 == 0 {
				pos, err = b.satisfy(c, text, pos)
			}
		default:
			c, n := utf8.DecodeRune(text[pos:])
			if b.backward {
				c, n = utf8.DecodeLastRune(text[:pos])
				n = -n
			}
			if n == 0 || !inst.MatchRune(c) {
				return -1, nil
			}
			pos += n
		}
		pc = inst.Out
	}
	return -1, err
}

// fork pushes the second branch of an instruction. It returns pos, or -1 if the state
// was visited before.
func (b *backtracker) fork(pc uint32, pos int) (int, error) {
	bit := max(pos-b.origin, b.origin-pos)*b.forkCount + b.forks[pc]
	if bit/8 > maxMemory {
		return -1, tooComplex()
	}
	for len(b.visited) <= bit/64 {
		b.visited = append(b.visited, 0)
		b.budget.steps++
	}
	if b.visited[bit/64]&(1<<(bit%64)) != 0 {
		return -1, nil
	}
	b.visited[bit/64] |= 1 << (bit % 64)
	if b.backreferences {
		b.stack = append(b.stack, job{unvisit, 0, bit})
	}
	b.stack = append(b.stack, job{branch, b.prog.Inst[pc].Arg, pos})
	return pos, nil
}

// satisfy returns the offset behind a constraint, or -1 if it does not hold at pos.
func (b *backtracker) satisfy(c *constraint, text []byte, pos int) (_ int, err error) {
	holds := false
	switch {
	case c.look != nil:
		c.look.reset(pos)
		holds, err = c.look.matchAt(text, pos)
		holds = holds != c.negated
	case c.group > 0:
		start, end := b.captures[2*c.group], b.captures[2*c.group+1]
		if start >= 0 && start <= end && end-start <= len(text)-pos {
			captured, here := text[start:end], text[pos:pos+end-start]
			holds = bytes.Equal(captured, here) || b.fold && bytes.EqualFold(captured, here)
			pos += len(here)
			b.budget.steps += len(here) / 64
		}
	default:
		before, after := around(text, pos)
		holds = wordConstraintHolds(c.word, b.dialect.inWord(before), b.dialect.inWord(after))
	}
	if !holds {
		return -1, err
	}
	return pos, err
}

// wordConstraintHolds decides \m, \M, \y or \Y, given whether the characters on both sides belong to words.
func wordConstraintHolds(letter rune, before, after bool) bool {
	switch letter {
	case 'm':
		return !before && after
	case 'M':
		return before && !after
	}
	return (before != after) == (letter == 'y')
}

// around returns the characters on both sides of an offset, with -1 at the ends.
func around(text []byte, pos int) (before, after rune) {
	before, after = -1, -1
	if pos > 0 {
		before, _ = utf8.DecodeLastRune(text[:pos])
	}
	if pos < len(text) {
		after, _ = utf8.DecodeRune(text[pos:])
	}
	return before, after
}
