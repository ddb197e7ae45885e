package regex

import (
	"io"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// shortSearch is the most work, in bytes of text times bytes of pattern, for one call of
// package regexp. Longer texts go through a reader, which is slower but can be cancelled.
const shortSearch = 64 << 20

// linear searches with package regexp.
type linear struct {
	re      *regexp.Regexp
	longest bool
	// resumed continues a search in the middle of a text. It is re, preceded by a wildcard character if ^ or \b depend
	// on the previous character. It is compiled lazily.
	resumed *regexp.Regexp

	matcher *quickMatcher // may be nil
}

// findQuickly is quickMatcher.find, if there is such a matcher.
func (l *linear) findQuickly(text []byte, from int) (m []int, decided bool) {
	if l.matcher == nil || !l.short(text) {
		return nil, false
	}
	return l.matcher.find(text, from)
}

// findsRuns reports whether the matches in a text are the runs of one class of characters.
func (l *linear) findsRuns(text []byte) bool {
	return l.matcher != nil && l.matcher.only != nil && l.short(text)
}

// short reports whether a search of text need not be interruptible.
func (l *linear) short(text []byte) bool { return len(text)*max(16, len(l.re.String())) <= shortSearch }

func (l *linear) find(in Interrupter, text []byte, from int) ([]int, error) {
	if !l.longest {
		if m, decided := l.findQuickly(text, from); decided {
			return m, nil
		}
	}
	return l.findSlowly(in, text, from)
}

func (l *linear) findSlowly(in Interrupter, text []byte, from int) (m []int, err error) {
	re := l.re
	if from > 0 {
		if re, err = l.resume(); err != nil {
			return nil, syntaxError(err)
		}
	}
	if re != l.re {
		_, n := utf8.DecodeLastRune(text[:from])
		from -= n
	}
	if l.short(text) {
		m = re.FindSubmatchIndex(text[from:])
	} else {
		r := &textReader{in: in, rest: text[from:]}
		m = re.FindReaderSubmatchIndex(r)
		err = r.err
	}
	if m == nil || err != nil {
		return nil, err
	}
	for i := range m {
		if m[i] >= 0 {
			m[i] += from
		}
	}
	if re != l.re {
		m = m[2:]
	}
	return m, nil
}

func (l *linear) resume() (*regexp.Regexp, error) {
	if l.resumed != nil {
		return l.resumed, nil
	}
	parsed, err := syntax.Parse(l.re.String(), syntax.Perl) // closes an open \Q
	if err != nil {
		return nil, err
	}
	if !looksBack(parsed) {
		l.resumed = l.re
	} else {
		l.resumed, err = regexp.Compile("(?s:.)(" + parsed.String() + ")")
		if err == nil && l.longest {
			l.resumed.Longest()
		}
	}
	return l.resumed, err
}

// looksBack reports whether a match may depend on the character before it.
func looksBack(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpBeginLine, syntax.OpBeginText, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return true
	}
	return slices.ContainsFunc(re.Sub, looksBack)
}

// textReader reads a text until it ends or the query is cancelled.
type textReader struct {
	in    Interrupter
	rest  []byte
	reads int
	err   error
}

func (r *textReader) ReadRune() (rune, int, error) {
	r.reads++
	if r.reads%1024 == 0 {
		r.err = r.in.Interrupted()
	}
	if len(r.rest) == 0 || r.err != nil {
		return 0, 0, io.EOF
	}
	c, n := utf8.DecodeRune(r.rest)
	r.rest = r.rest[n:]
	return c, n, nil
}
