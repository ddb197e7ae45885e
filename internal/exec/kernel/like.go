package kernel

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"skein/sqlstate"
)

// LikePattern is a compiled LIKE pattern: literal runs between wildcards. The
// common shapes (exact, prefix, suffix, contains, several runs in order) need
// only byte searches; patterns with "_" are matched character by character.
type LikePattern struct {
	runs []likeRun
	text []byte // of all runs
	any  []bool // likewise
	// anchored tell whether the first run must start, and the last must end,
	// the text.
	anchorStart, anchorEnd bool
	single                 bool // some run has a "_"
	// Cancelled, if not nil, ends a search early. Its result is then meaningless.
	Cancelled func() bool
}

// Active reports whether the search has not been canceled.
func (p *LikePattern) Active() bool { return p.Cancelled == nil || !p.Cancelled() }

// likeRun is what must occur contiguously between two "%".
type likeRun struct {
	text    []byte
	any     []bool // per byte of text: this position is "_" (one character)
	literal int    // bytes before the first "_"
}

// Compile replaces the pattern, and reuses its memory. escape is the escape character, 0 for none. After an error, p
// is not valid.
func (p *LikePattern) Compile(pattern []byte, escape rune) error {
	// The runs are parts of two buffers, which are long enough not to move.
	*p = LikePattern{runs: p.runs[:0], anchorStart: true, text: slices.Grow(p.text[:0], len(pattern)), any: slices.Grow(p.any[:0], len(pattern))}
	run := likeRun{text: p.text, any: p.any}
	ended := false // the last thing seen was a "%"
	flush := func() {
		if n := len(run.text); n > 0 {
			p.runs = append(p.runs, run)
			run = likeRun{text: run.text[n:], any: run.any[n:]}
		}
	}
	for i := 0; i < len(pattern); {
		plain := i
		for plain < len(pattern) && pattern[plain] < utf8.RuneSelf && pattern[plain] != '%' && pattern[plain] != '_' && rune(pattern[plain]) != escape {
			plain++
		}
		if plain > i {
			run.append(pattern[i:plain], false)
			i, ended = plain, false
			continue
		}
		r, n := utf8.DecodeRune(pattern[i:])
		switch {
		case escape != 0 && r == escape:
			i += n
			if i >= len(pattern) {
				return sqlstate.New(sqlstate.InvalidEscape, "LIKE pattern must not end with escape character")
			}
			_, n = utf8.DecodeRune(pattern[i:])
			run.append(pattern[i:i+n], false)
			ended = false
		case pattern[i] == '%':
			flush()
			if i == 0 {
				p.anchorStart = false
			}
			ended = true
		case pattern[i] == '_':
			run.append(pattern[i:i+1], true)
			p.single, ended = true, false
		default:
			run.append(pattern[i:i+n], false)
			ended = false
		}
		i += n
	}
	flush()
	p.anchorEnd = !ended
	return nil
}

func (r *likeRun) append(text []byte, any bool) {
	if !any && r.literal == len(r.text) {
		r.literal += len(text)
	}
	r.text = append(r.text, text...)
	for range text {
		r.any = append(r.any, any)
	}
}

// Match reports whether the whole text matches.
func (p *LikePattern) Match(s []byte) bool {
	if len(p.runs) == 0 {
		// "" matches only the empty text, "%" everything.
		return !p.anchorStart || !p.anchorEnd || len(s) == 0
	}
	if p.single {
		return p.matchChars(s)
	}
	runs := p.runs
	if p.anchorStart {
		if !bytes.HasPrefix(s, runs[0].text) {
			return false
		}
		s, runs = s[len(runs[0].text):], runs[1:]
		if len(runs) == 0 {
			return !p.anchorEnd || len(s) == 0
		}
	}
	if p.anchorEnd {
		last := runs[len(runs)-1].text
		if !bytes.HasSuffix(s, last) {
			return false
		}
		s, runs = s[:len(s)-len(last)], runs[:len(runs)-1]
	}
	for i := range runs {
		k := bytes.Index(s, runs[i].text)
		if k < 0 {
			return false
		}
		s = s[k+len(runs[i].text):]
	}
	return true
}

// matchChars places the runs from left to right, each as early as possible,
// the last one at the end when it is anchored there.
func (p *LikePattern) matchChars(s []byte) bool {
	for k := range p.runs {
		r := &p.runs[k]
		last := k == len(p.runs)-1
		if k == 0 && p.anchorStart {
			n := r.matchAt(s)
			if n < 0 {
				return false
			}
			if last && p.anchorEnd {
				return n == len(s)
			}
			s = s[n:]
			continue
		}
		if last && p.anchorEnd {
			return p.matchEnd(r, s)
		}
		found := false
		for from := 0; from <= len(s) && p.Active(); from += runeStep(s[from:]) {
			skip := bytes.Index(s[from:], r.text[:r.literal])
			if skip < 0 {
				break
			}
			from += skip
			if n := r.matchAt(s[from:]); n >= 0 {
				s, found = s[from+n:], true
				break
			}
			if from == len(s) {
				break
			}
		}
		if !found {
			return false
		}
	}
	return true
}

func runeStep(s []byte) int {
	if len(s) == 0 {
		return 1
	}
	_, n := utf8.DecodeRune(s)
	return n
}

// matchAt matches the run at the start of s and returns its length, -1 if it
// does not match.
func (r *likeRun) matchAt(s []byte) int {
	at := 0
	for i, c := range r.text {
		if at >= len(s) {
			return -1
		}
		if r.any[i] {
			at += runeStep(s[at:])
			continue
		}
		if s[at] != c {
			return -1
		}
		at++
	}
	return at
}

// matchEnd tries every start that leaves the run ending exactly at the end.
func (p *LikePattern) matchEnd(r *likeRun, s []byte) bool {
	for from := 0; from < len(s) && p.Active(); from += runeStep(s[from:]) {
		if n := r.matchAt(s[from:]); n == len(s)-from && n >= 0 {
			return true
		}
	}
	return false
}

// Needle returns the longest bytes that every match contains. With fold, the pattern is in
// lower case, and the text may have each letter of the result in either case.
func (p *LikePattern) Needle(fold bool) (needle []byte) {
	for _, run := range p.runs {
		start := 0
		for i, c := range run.text {
			// The dotted I and the Kelvin sign are not ASCII, but their lower case is.
			if run.any[i] || fold && (c >= utf8.RuneSelf || c == 'i' || c == 'k') {
				start = i + 1
			} else if i+1-start > len(needle) {
				needle = run.text[start : i+1]
			}
		}
	}
	return needle
}

// IsNeedle reports whether every text that contains the Needle matches. With fold, the needle then has only letters.
func (p *LikePattern) IsNeedle(fold bool) bool {
	needle := p.Needle(fold)
	return len(p.runs) == 1 && !p.anchorStart && !p.anchorEnd && len(needle) == len(p.runs[0].text) &&
		!(fold && slices.ContainsFunc(needle, func(c byte) bool { return c-'a' >= 26 }))
}

// Anchored reports whether a match is decided at the ends of the text, without a search.
func (p *LikePattern) Anchored() bool {
	return len(p.runs) <= BoolToInt(p.anchorStart)+BoolToInt(p.anchorEnd)
}

// Literals returns the texts between the wildcards, all of which every match contains.
func (p *LikePattern) Literals() (literals []string) {
	for _, run := range p.runs {
		start := 0
		for i := range len(run.text) + 1 {
			if i < len(run.text) && !run.any[i] {
				continue
			}
			if i > start {
				literals = append(literals, string(run.text[start:i]))
			}
			start = i + 1
		}
	}
	return literals
}
