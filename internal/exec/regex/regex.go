// Package regex compiles and searches SQL's regular expressions.
//
// It translates PostgreSQL's syntax to that of package regexp, which searches in linear
// time. Patterns that package regexp cannot express run on a backtracking matcher: those
// with backreferences, lookaround, word constraints or a preference for the shortest
// match. Every long search can be cancelled.
//
// Those matchers are cheap to make and slow to run, so a pattern that is used repeatedly gets faster ones, which hand
// a search back when they reach a limit. The quickMatcher finds the first alternative that matches. Automata find the
// longest or the shortest match, and the bounds of PostgreSQL's groups within it.
package regex

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"unicode/utf8"

	"skein/internal/base/threshold"
	"skein/sqlstate"
)

// Dialect decides the meaning of the patterns on which RE2 and PostgreSQL disagree.
type Dialect uint8

const (
	// RE2 takes the first alternative that matches. Its character classes are ASCII.
	RE2 Dialect = iota
	// POSIX takes the longest match, or the shortest for a non-greedy pattern. Its
	// character classes cover Unicode.
	POSIX
	// PostgreSQL is POSIX with PostgreSQL's division of a match among its groups, and with its
	// escapes: \b is a backspace. Its letters include the marks that are Alphabetic in Unicode.
	PostgreSQL
	// DuckDB is RE2 with RE2's own default, in which . does not match a newline.
	DuckDB
)

// options holds the flags of a pattern.
type options struct {
	fold        bool
	expanded    bool // white space and comments are ignored
	lineAnchors bool // ^ and $ match at newlines
	stopAtLine  bool // . and negated classes do not match a newline
	dotInLine   bool // . does not match a newline, whereas negated classes do
	flavor      rune // 'b' for basic, 'e' for extended, 'q' for literal, 0 for advanced
}

// set applies one flag, and reports whether it exists.
func (o *options) set(flag rune) bool {
	switch flag {
	case 'i', 'c':
		o.fold = flag == 'i'
	case 'x', 't':
		o.expanded = flag == 'x'
	case 'n', 'm':
		o.lineAnchors, o.stopAtLine = true, true
	case 's', 'p', 'w':
		o.lineAnchors, o.stopAtLine, o.dotInLine = flag == 'w', flag == 'p', false
	case 'b', 'e', 'q':
		o.flavor = flag
	default:
		return false
	}
	return true
}

// prefix returns the options in RE2's syntax.
func (o options) prefix() string {
	prefix := ""
	if o.fold {
		prefix += "(?i)"
	}
	if o.lineAnchors {
		prefix += "(?m)"
	}
	if !o.stopAtLine && !o.dotInLine {
		prefix += "(?s)"
	}
	return prefix
}

// Interrupter reports whether the query was cancelled.
type Interrupter interface{ Interrupted() error }

// Regexp is a compiled pattern. It is not safe for concurrent use.
type Regexp struct {
	Global bool // the flag g was given
	Groups int  // number of capturing groups

	source string // in RE2's syntax

	// Exactly one matcher is set.
	linear      *linear
	backtracker *backtracker
	dissector   *dissector // nil if the matcher's groups are right

	translator *translator // nil if the pattern needed no translation
	prefer     preference
	searches   int
	anchored   *straight     // set if a successful pass at offset 0 is the match
	quick      *quickMatcher // may be nil
	locator    *locator      // may be nil
	match      []int         // the result of anchored or of the locator
}

// CompiledBytes is about the memory that a Regexp takes for each byte of its pattern.
const CompiledBytes = 128

// Compile prepares a pattern with PostgreSQL's flags.
func Compile(pattern, flags string, dialect Dialect) (*Regexp, error) {
	return compile(pattern, flags, dialect, dialect == POSIX || dialect == PostgreSQL)
}

// CompileCondition is Compile for a caller that only asks Match, for which any match will do.
func CompileCondition(pattern, flags string, dialect Dialect) (*Regexp, error) {
	return compile(pattern, flags, dialect, false)
}

func compile(pattern, flags string, dialect Dialect, prefers bool) (*Regexp, error) {
	r := &Regexp{}
	t := translator{rest: pattern, dialect: dialect}
	if dialect == DuckDB {
		t.dialect, t.dotInLine = RE2, true
	}
	for _, flag := range flags {
		if flag == 'g' {
			r.Global = true
		} else if !t.set(flag) {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "invalid regular expression option: %q", flag)
		}
	}
	if t.triesRE2() {
		if re, err := regexp.Compile(t.prefix() + pattern); err == nil {
			r.linear, r.Groups, r.source = &linear{re: re}, re.NumSubexp(), re.String()
			return r, nil
		}
	}
	unread := t
	source, prefer, err := t.translate()
	if err != nil {
		return nil, err
	}
	r.Groups, r.source = len(t.closed), t.prefix()+source
	if prefers && (dialect == PostgreSQL || prefer == longest) {
		tree, err := syntax.Parse(r.source, syntax.Perl)
		if err != nil {
			return nil, syntaxError(err)
		}
		if !ambiguous(tree) || len(t.constraints) == 0 && prefer == longest && isOrdered(tree) {
			prefers = len(t.constraints) > 0
		} else if dialect == PostgreSQL {
			r.dissector, err = newDissector(unread)
			if err != nil {
				return nil, err
			}
		}
	}
	if !prefers {
		prefer = first
	}
	r.translator, r.prefer = &t, prefer
	if len(t.constraints) > 0 || prefer == shortest {
		r.backtracker, err = t.compile(source, prefer, false)
		return r, err
	}
	re, err := regexp.Compile(r.source)
	if err != nil {
		return nil, syntaxError(err)
	}
	if prefer == longest {
		re.Longest()
	}
	r.linear = &linear{re: re, longest: prefer == longest}
	return r, nil
}

func invalid(reason string) error {
	return sqlstate.New(sqlstate.Code("2201B"), "invalid regular expression: %s", reason)
}

// syntaxError omits the translated pattern, which the user did not write.
func syntaxError(err error) error {
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return invalid(e.Code.String())
	}
	return invalid(err.Error())
}

// countSearch makes the faster matchers when the pattern has been used often enough.
func (r *Regexp) countSearch() {
	r.searches++
	if r.searches == threshold.QuickRegexSearches.Int() {
		r.accelerate()
	}
}

func (r *Regexp) accelerate() {
	r.match = make([]int, 2*r.Groups+2)
	if r.linear != nil || len(r.translator.constraints) == 0 {
		r.quick = newQuickMatcher(r.source, r.Groups)
	}
	if r.linear != nil {
		r.linear.matcher = r.quick
	}
	if quickSuffices := r.linear != nil && r.prefer == first && r.dissector == nil; quickSuffices {
		if r.quick != nil && r.quick.anchored {
			r.anchored = r.quick.straight
		}
		return
	}
	tree, err := syntax.Parse(r.source, syntax.Perl)
	if err != nil {
		return
	}
	if r.dissector != nil { // Its groups have other numbers.
		tree = r.dissector.root.re
	}
	if all := newAutomata(r.translator, tree); all != nil {
		r.locator = newLocator(all, tree)
	}
}

// locates reports whether the locator can search a text.
func (r *Regexp) locates(text []byte) bool {
	return r.locator != nil && !r.locator.forward.full && len(text) <= maxAutomataText
}

// Match reports whether text has a match.
func (r *Regexp) Match(in Interrupter, text []byte) (bool, error) {
	r.countSearch()
	if r.locates(text) {
		if _, end := r.locator.locate(text, 0, shortest); r.locates(text) {
			return end >= 0, nil
		}
	}
	if r.linear == nil || !r.linear.short(text) {
		m, err := r.findWithMatcher(in, text, 0)
		return m != nil, err
	}
	if m, decided := r.linear.findQuickly(text, 0); decided {
		return m != nil, nil
	}
	return r.linear.re.Match(text), nil
}

// Find returns the first match that starts at or after the byte offset from, or nil. The
// match holds the start and end offsets of itself and of each group, with -1 for a group
// that took no part. It is valid until the next search.
func (r *Regexp) Find(in Interrupter, text []byte, from int) ([]int, error) {
	if from > len(text) {
		return nil, nil
	}
	if s := r.anchored; s != nil && from == 0 && len(text) <= maxAutomataText {
		if matched, _ := s.pass(text, 0, r.match); matched == len(s.steps) {
			return r.match, nil
		}
	}
	r.countSearch()
	if r.locates(text) {
		if m, err := r.findWithAutomata(in, text, from); err != nil || r.locates(text) {
			return m, err
		}
	}
	m, err := r.findWithMatcher(in, text, from)
	if m != nil && r.dissector != nil {
		err = r.dissector.divide(in, text, m, nil)
	}
	return m, err
}

// findWithMatcher is Find without the dissector.
func (r *Regexp) findWithMatcher(in Interrupter, text []byte, from int) ([]int, error) {
	if r.linear != nil {
		return r.linear.find(in, text, from)
	}
	return r.backtracker.find(in, text, from)
}

// findWithAutomata is Find. Its result is void if the automata are full afterwards.
func (r *Regexp) findWithAutomata(in Interrupter, text []byte, from int) (m []int, err error) {
	start, end := r.locator.locate(text, from, r.prefer)
	if end < 0 || !r.locates(text) {
		return nil, nil
	}
	if r.prefer != first && (r.Groups == 0 || r.dissector != nil) {
		m = r.match
		m[0], m[1] = start, end
	} else if r.prefer != first && r.quick != nil {
		m = r.quick.between(text, start, end)
	}
	if m == nil {
		m, err = r.findWithMatcher(in, text, start)
	}
	if m != nil && r.dissector != nil {
		err = r.dissector.divide(in, text, m, r.locator.forward.automata)
	}
	return m, err
}

// Each calls fn with successive matches until it returns false or an error. An empty
// match may directly follow another match.
func (r *Regexp) Each(in Interrupter, text []byte, from int, fn func(m []int) (bool, error)) error {
	if r.linear != nil && r.linear.findsRuns(text) {
		return r.linear.matcher.eachRun(in, text, from, fn)
	}
	for {
		m, err := r.Find(in, text, from)
		if m == nil || err != nil {
			return err
		}
		if more, err := fn(m); !more || err != nil {
			return err
		}
		if from = m[1]; m[0] == m[1] {
			_, n := utf8.DecodeRune(text[from:])
			from += max(n, 1)
		}
		if err := in.Interrupted(); err != nil {
			return err
		}
	}
}
