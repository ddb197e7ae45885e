package textfn

import (
	"io"
	"regexp"
	"regexp/syntax"
	"unicode/utf8"

	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

const (
	// shortSearch is the most work, in bytes of text times bytes of pattern, for one
	// call of package regexp. Longer texts go through a reader, which is slower but can
	// be cancelled.
	shortSearch = 64 << 20
	// heldMatches is the most matches of one text that are in memory at once.
	heldMatches = 32 << 10
)

// textReader reads a text until it ends or the query is cancelled.
type textReader struct {
	f     *kernel.Frame
	rest  []byte
	reads int
	err   error
}

func (r *textReader) ReadRune() (rune, int, error) {
	if r.reads++; r.reads%1024 == 0 {
		r.err = r.f.Interrupted()
	}
	if len(r.rest) == 0 || r.err != nil {
		return 0, 0, io.EOF
	}
	c, n := utf8.DecodeRune(r.rest)
	r.rest = r.rest[n:]
	return c, n, nil
}

// quick reports whether a search of p need not be interruptible.
func (c *regexCache) quick(p []byte) bool { return len(p)*max(16, len(c.pattern)) <= shortSearch }

// first returns the positions of the first match and its groups, nil without a match.
func (c *regexCache) first(f *kernel.Frame, p []byte) ([]int, error) {
	if c.quick(p) {
		return c.re.FindSubmatchIndex(p), nil
	}
	r := &textReader{f: f, rest: p}
	m := c.re.FindReaderSubmatchIndex(r)
	return m, r.err
}

// matches reports whether p has a match.
func (c *regexCache) matches(f *kernel.Frame, p []byte) (bool, error) {
	if c.quick(p) {
		return c.re.Match(p), nil
	}
	m, err := c.first(f, p)
	return m != nil, err
}

// each calls fn with the matches that FindAllSubmatchIndex would return.
func (c *regexCache) each(f *kernel.Frame, p []byte, fn func(m []int) error) error {
	if c.quick(p) {
		if all := c.re.FindAllSubmatchIndex(p, heldMatches); len(all) < heldMatches {
			for _, m := range all {
				if err := fn(m); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return c.eachInTurn(f, p, fn)
}

// eachInTurn is each with one search for each match.
func (c *regexCache) eachInTurn(f *kernel.Frame, p []byte, fn func(m []int) error) error {
	r := &textReader{f: f}
	m, err := c.first(f, p)
	for last := -1; m != nil && err == nil; {
		if m[1] > last { // an empty match right after another one does not count
			if err := fn(m); err != nil {
				return err
			}
		}
		last = m[1]
		// The next search begins after the character at from.
		from := last
		if m[0] < m[1] {
			_, n := utf8.DecodeLastRune(p[:last])
			from -= n
		}
		m, err = c.after(r, p, from)
	}
	return err
}

// after finds the first match behind the character at from. That character is read
// too, because it decides what ^ and \b mean behind it.
func (c *regexCache) after(r *textReader, p []byte, from int) ([]int, error) {
	if c.resumed == nil {
		parsed, err := syntax.Parse(c.re.String(), syntax.Perl) // closes an open \Q
		if err == nil {
			c.resumed, err = regexp.Compile("(?s:.)(" + parsed.String() + ")")
		}
		if err != nil {
			return nil, sqlstate.New(invalidRegexp, "invalid regular expression: %w", err)
		}
	}
	r.rest = p[from:]
	m := c.resumed.FindReaderSubmatchIndex(r)
	if m == nil {
		return nil, r.err
	}
	for i := range m {
		if m[i] >= 0 {
			m[i] += from
		}
	}
	return m[2:], r.err
}
