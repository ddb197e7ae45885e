package regex

import (
	"regexp/syntax"
	"slices"
)

// dissector assigns the capture groups of a match as PostgreSQL does. From left to right, each part of the pattern
// takes the longest text that lets the rest match, or the shortest if it is not greedy.
//
// The general way to find a boundary lists the ends of the part and the starts of the rest, and takes the preferred
// offset that is in both lists. With automata, the dissector first tries the shortcuts in guess.go.
type dissector struct {
	t       *translator
	root    *part
	numbers []int // of the user's groups, by the numbers in the translated pattern

	text         []byte
	match        []int
	automata     *automata // nil if backtrackers search this text
	ends, starts []int     // the last lists that automata made
}

// part is a subexpression. Its children and matchers are made when a match first needs them.
type part struct {
	re       *syntax.Regexp
	grouped  bool // it has a group of the user
	prefer   preference
	width    int // the length in bytes of all its matches, or varies
	children []*part
	// rests[i] is what must match behind children[i] of a sequence, or behind i+1 rounds of a loop.
	rests    []*part
	matchers [2]*backtracker // forward and backward
	automata [2]*automaton   // likewise
	guesses  []int           // for a sequence, the ends of its children
}

func newPart(re *syntax.Regexp) *part {
	return &part{re: re, grouped: hasGroup(re), prefer: preferenceOf(re), width: widthOf(re)}
}

// ambiguous reports whether the first match in the order of the alternatives can differ from PostgreSQL's,
// in its length or in its groups. It cannot if only single characters are repeated, and greedily.
func ambiguous(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpAlternate:
		return true
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		sub := re.Sub[0]
		return re.Flags&syntax.NonGreedy != 0 || len(sub.Sub) > 0 || sub.Op == syntax.OpLiteral && len(sub.Rune) > 1
	}
	return slices.ContainsFunc(re.Sub, ambiguous)
}

// newDissector returns nil for a pattern without groups, or with backreferences, which tie its parts together.
// The translator must not have read its pattern.
func newDissector(t translator) (*dissector, error) {
	t.keepsParts = true
	source, _, err := t.translate()
	if err != nil {
		return nil, err
	}
	re, err := syntax.Parse(t.prefix()+source, syntax.Perl)
	if err != nil {
		return nil, syntaxError(err)
	}
	if !hasGroup(re) || slices.ContainsFunc(t.constraints, func(c constraint) bool { return c.group > 0 }) {
		return nil, nil
	}
	d, number := &dissector{t: &t, root: newPart(re)}, 0
	for _, name := range re.CapNames() {
		d.numbers = append(d.numbers, number)
		if name == "" {
			number++
		}
	}
	return d, nil
}

// hasGroup reports whether a pattern has a group of the user. The groups with names are constraints, or stand for (?:...).
func hasGroup(re *syntax.Regexp) bool {
	return re.Op == syntax.OpCapture && re.Name == "" || slices.ContainsFunc(re.Sub, hasGroup)
}

// preferenceOf returns first for a pattern whose matches have one length.
func preferenceOf(re *syntax.Regexp) preference {
	switch re.Op {
	case syntax.OpAlternate:
		return longest
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		if least, most := rounds(re); most == 0 {
			return first
		} else if least == most {
			break
		} else if re.Flags&syntax.NonGreedy != 0 {
			return shortest
		}
		return longest
	}
	for _, sub := range re.Sub {
		if p := preferenceOf(sub); p != first {
			return p
		}
	}
	return first
}

// preferencesIn returns the union of the preferences of a pattern and of all its parts.
func preferencesIn(re *syntax.Regexp) preference {
	if re.Op == syntax.OpRepeat && re.Max == 0 {
		return first
	}
	all := preferenceOf(re)
	for _, sub := range re.Sub {
		all |= preferencesIn(sub)
	}
	return all
}

// rounds returns the bounds of a loop. The upper one is negative if there is none.
func rounds(re *syntax.Regexp) (least, most int) {
	switch re.Op {
	case syntax.OpStar:
		return 0, -1
	case syntax.OpPlus:
		return 1, -1
	case syntax.OpQuest:
		return 0, 1
	}
	return re.Min, re.Max
}

// divide replaces the groups of a match. It uses automata unless all is nil.
func (d *dissector) divide(in Interrupter, text []byte, match []int, all *automata) error {
	d.t.budget.begin(in)
	d.text, d.match, d.automata = text, match, all
	for i := 2; i < len(match); i++ {
		match[i] = -1
	}
	return d.assign(d.root, match[0], match[1])
}

// assign sets the groups of a part that matches the text between two offsets.
func (d *dissector) assign(p *part, from, to int) error {
	if !p.grouped {
		return nil
	}
	if p.children == nil {
		p.children = childrenOf(p.re)
		p.rests, p.guesses = make([]*part, len(p.children)), make([]int, len(p.children))
	}
	switch p.re.Op {
	case syntax.OpCapture:
		if at := 2 * d.numbers[p.re.Cap]; p.re.Name == "" {
			d.match[at], d.match[at+1] = from, to
		}
		return d.assign(p.children[0], from, to)
	case syntax.OpConcat:
		return d.sequence(p, from, to)
	case syntax.OpAlternate:
		return d.firstOf(p.children, from, to)
	}
	return d.loop(p, from, to)
}

// childrenOf joins the neighbours in a sequence that have no groups and do not differ in their preference.
func childrenOf(re *syntax.Regexp) (children []*part) {
	var joined []*syntax.Regexp
	var run *syntax.Regexp
	for _, sub := range re.Sub {
		plain := re.Op == syntax.OpConcat && !hasGroup(sub) && preferencesIn(sub) != longest|shortest
		if plain && run != nil && preferenceOf(run)|preferenceOf(sub) == longest|shortest {
			plain = false
		}
		switch {
		case !plain:
			joined, run = append(joined, sub), nil
		case run == nil:
			run = &syntax.Regexp{Op: syntax.OpConcat, Sub: []*syntax.Regexp{sub}}
			joined = append(joined, run)
		default:
			run.Sub = append(run.Sub, sub)
		}
	}
	for _, sub := range joined {
		children = append(children, newPart(sub))
	}
	return children
}

// firstOf assigns a text to the first of some parts that matches it, if any does.
func (d *dissector) firstOf(parts []*part, from, to int) error {
	for _, p := range parts {
		matches, err := d.matches(p, from, to)
		if err != nil {
			return err
		}
		if matches {
			return d.assign(p, from, to)
		}
	}
	return nil
}

// matches reports whether a part matches the text between two offsets.
func (d *dissector) matches(p *part, from, to int) (bool, error) {
	if d.automata != nil {
		return d.automaton(p, false).matches(d.text, from, to), nil
	}
	ends, err := d.reach(p, false, from, to)
	return slices.Contains(ends, to), err
}

func (d *dissector) sequence(p *part, from, to int) error {
	last := len(p.children) - 1
	guessed := false
	for i, child := range p.children[:last] {
		guessed = guessed || d.automata != nil && d.guess(p, i, from, to)
		end := p.guesses[i]
		var err error
		if !guessed {
			end, err = d.boundary(child, p.behind(i), child.prefer, from, to)
		}
		if err == nil {
			err = d.assign(child, from, end)
		}
		if err != nil {
			return err
		}
		from = end
	}
	return d.assign(p.children[last], from, to)
}

// behind returns what follows a child of a sequence.
func (p *part) behind(child int) *part {
	if p.rests[child] == nil {
		rest := &syntax.Regexp{Op: syntax.OpConcat}
		for _, later := range p.children[child+1:] {
			rest.Sub = append(rest.Sub, later.re)
		}
		p.rests[child] = newPart(rest)
	}
	return p.rests[child]
}

// loop assigns the last round of a loop.
func (d *dissector) loop(p *part, from, to int) error {
	body := p.children[0]
	least, most := rounds(p.re)
	switch {
	case least > 0: // The rounds before the last one divide the text with it as one part.
		start, err := d.boundary(p.after(1), body, p.prefer, from, to)
		if err != nil {
			return err
		}
		return d.assign(body, start, to)
	case from == to && (most == 0 || body.prefer == shortest):
		return nil
	case from == to:
		return d.firstOf(p.children, from, to)
	case most == 1:
		return d.assign(body, from, to)
	}
	var starts []int
	for round := 1; ; round++ {
		ends, err := d.reach(body, false, from, to)
		if err == nil && (round == 1 || most >= 0) {
			starts, err = d.reach(p.after(round), true, from, to)
		}
		if err != nil {
			return err
		}
		ends = slices.DeleteFunc(ends, func(end int) bool { return end == from })
		end := choose(ends, starts, body.prefer, to)
		if end == to {
			return d.assign(body, from, to)
		}
		from = end
	}
}

// after returns what remains of a loop after some rounds.
func (p *part) after(done int) *part {
	for len(p.rests) <= done {
		p.rests = append(p.rests, nil)
	}
	if p.rests[done] == nil {
		least, most := rounds(p.re)
		if most > 0 {
			most -= done
		}
		p.rests[done] = newPart(&syntax.Regexp{Op: syntax.OpRepeat, Min: max(least-done, 0), Max: most, Sub: p.re.Sub})
	}
	return p.rests[done]
}

// boundary returns the offset at which two parts meet, given that they match a text together.
func (d *dissector) boundary(left, right *part, prefer preference, from, to int) (int, error) {
	if d.automata != nil {
		if at, found := d.guessBoundary(left, right, prefer, from, to); found {
			return at, nil
		}
	}
	ends, err := d.reach(left, false, from, to)
	if err != nil || len(ends) == 1 {
		return choose(ends, ends, prefer, to), err
	}
	starts, err := d.reach(right, true, from, to)
	return choose(ends, starts, prefer, to), err
}

// choose returns the preferred offset that two ascending lists share, or otherwise if they share none. It may reorder
// ends.
func choose(ends, starts []int, prefer preference, otherwise int) int {
	if len(ends) > 1 && prefer != shortest {
		slices.Reverse(ends)
	}
	for _, end := range ends {
		if _, found := slices.BinarySearch(starts, end); found {
			return end
		}
	}
	return otherwise
}

// reach lists the ends of a part's matches that begin at from. With backward, it lists the starts of those that end at
// to. The list ascends, and is valid until the next call for that direction.
func (d *dissector) reach(p *part, backward bool, from, to int) (_ []int, err error) {
	if d.automata != nil {
		return d.reachWithAutomaton(p, backward, from, to)
	}
	matcher := &p.matchers[0]
	if backward {
		matcher = &p.matchers[1]
	}
	if *matcher == nil {
		*matcher, err = d.t.compileTree(cloned(p.re), first, backward)
		if err != nil {
			return nil, err
		}
	}
	return (*matcher).reach(d.text, from, to)
}

func (d *dissector) reachWithAutomaton(p *part, backward bool, from, to int) ([]int, error) {
	var err error
	if to-from > checkSteps {
		err = d.t.budget.in.Interrupted()
	}
	a := d.automaton(p, backward)
	if backward {
		d.starts = a.appendStarts(d.starts[:0], d.text, from, to)
		return d.starts, err
	}
	d.ends = a.appendEnds(d.ends[:0], d.text, from, to)
	return d.ends, err
}

// automaton returns that of a part for one direction.
func (d *dissector) automaton(p *part, backward bool) *automaton {
	a := &p.automata[0]
	if backward {
		a = &p.automata[1]
	}
	if *a == nil {
		*a = d.automata.compile(p.re, backward)
	}
	return *a
}

func cloned(re *syntax.Regexp) *syntax.Regexp {
	out := *re
	out.Sub = make([]*syntax.Regexp, len(re.Sub))
	for i, sub := range re.Sub {
		out.Sub[i] = cloned(sub)
	}
	return &out
}
