// Package regexfn registers the functions and operators on regular expressions.
package regexfn

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
	"skein/internal/exec/textsearch"
	"skein/sqlstate"
)

// search holds the arguments of the current row of a call.
type search struct {
	function string
	params   []string
	dialect  regex.Dialect
	// condition says that the function only asks whether there is a match.
	condition bool
	// implied holds flags that precede those of the call.
	implied string
	// allowGlobal says that the function accepts the flag g.
	allowGlobal bool
	// rewrite, if set, turns the pattern and the flags or escape argument into those to compile.
	rewrite func(pattern, option string) (string, string, error)

	f           *kernel.Frame
	fixed       bool // only the text depends on the row
	loaded      bool // the other arguments of this frame were read
	text        []byte
	from        int // byte offset of the start position; past the text if there is no such position
	replacement []byte
	nth         int // number of the wanted match; -1 if not given
	group       int
	end         int // 1 selects the end of the match

	// The pattern is compiled again only when it changes.
	re              *regex.Regexp
	pattern, option []byte

	finder   textsearch.Finder
	analyzed *regex.Regexp // whose literals the finder has
}

// forms returns the overloads with the required parameters and any prefix of the optional
// ones. Both lists have names that load knows, and follow the text and the pattern.
func (s search) forms(required, optional string, result arrow.DataType, run func(*search) error) []scalar.Overload {
	names := strings.Fields("string pattern " + required + " " + optional)
	kinds := make([]scalar.Kind, len(names))
	for i, name := range names {
		kinds[i] = scalar.Text
		if slices.Contains([]string{"start", "n", "endoption", "subexpr"}, name) {
			kinds[i] = scalar.Int4
		}
	}
	var forms []scalar.Overload
	for n := len(names) - len(strings.Fields(optional)); n <= len(names); n++ {
		forms = append(forms, scalar.Overload{Params: kinds[:n], Names: names[:n], Result: scalar.Returns(result), Costly: true,
			Make: func(site *kernel.CallSite) (kernel.Func, error) {
				own := s
				own.function, own.params, own.nth = writtenName(site.Name), names[:n], -1
				return func(f *kernel.Frame) error {
					own.f, own.loaded = f, false
					own.fixed = !slices.ContainsFunc(f.Args[1:], func(v *columnar.Vector) bool { return !v.Const }) && !slices.Contains(own.params, "start")
					return run(&own)
				}, nil
			}})
	}
	return forms
}

// load reads and checks the arguments of row i.
func (s *search) load(i int) (err error) {
	s.text = s.f.Args[0].BytesAt(i)
	if s.fixed && s.loaded {
		return nil
	}
	var option []byte
	for k := 2; k < len(s.params) && err == nil; k++ {
		switch s.params[k] {
		case "flags", "escape":
			option = s.f.Args[k].BytesAt(i)
		case "replacement":
			s.replacement = s.f.Args[k].BytesAt(i)
		case "start":
			var start int
			start, err = s.number(k, i, 1, math.MaxInt32)
			for s.from = 0; start > 1 && s.from <= len(s.text); start-- {
				_, n := utf8.DecodeRune(s.text[s.from:])
				s.from += max(n, 1)
			}
		case "n": // 0 means all matches, as the flag g does
			s.nth, err = s.number(k, i, kernel.BoolToInt(!s.allowGlobal), math.MaxInt32)
		case "endoption":
			s.end, err = s.number(k, i, 0, 1)
		case "subexpr":
			s.group, err = s.number(k, i, 0, math.MaxInt32)
		}
	}
	if err != nil {
		return err
	}
	err = s.compile(s.f.Args[1].BytesAt(i), option)
	s.loaded = err == nil
	return err
}

func (s *search) number(k, i, least, most int) (int, error) {
	n := scalar.IntArg(s.f.Args[k], i)
	if n < least || n > most {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "invalid value for parameter %q of %s: %d", s.params[k], s.function, n)
	}
	return n, nil
}

func (s *search) compile(pattern, option []byte) error {
	if s.re != nil && bytes.Equal(s.pattern, pattern) && bytes.Equal(s.option, option) {
		return nil
	}
	if err := s.f.ReserveUpTo(regex.CompiledBytes * len(pattern)); err != nil {
		return err
	}
	source, flags, err := string(pattern), string(option), s.f.Interrupted()
	if s.dialect == regex.DuckDB {
		source, flags = fromDuckDBFlags(s.function, source, flags)
	}
	if err == nil && s.rewrite != nil {
		source, flags, err = s.rewrite(source, flags)
	}
	if err != nil {
		return err
	}
	if !s.allowGlobal && strings.Contains(flags, "g") {
		return sqlstate.New(sqlstate.InvalidParameter, "%s does not accept the flag g", s.function).
			WithHint("Use regexp_matches to get all matches.")
	}
	s.pattern, s.option = append(s.pattern[:0], pattern...), append(s.option[:0], option...)
	compile := regex.Compile
	if s.condition {
		compile = regex.CompileCondition
	}
	s.re, err = compile(source, s.implied+flags, s.dialect)
	return err
}

// each calls fn with the matches of row i until it returns false.
func (s *search) each(i int, fn func(m []int) (bool, error)) error {
	if err := s.load(i); err != nil {
		return err
	}
	return s.re.Each(s.f, s.text, s.from, fn)
}

// locate returns the offsets of the wanted group of the wanted match, or -1. In a pattern
// without groups, group 1 is the whole match.
func (s *search) locate(i int) (start, end int, err error) {
	start, seen := -1, 0
	err = s.each(i, func(m []int) (bool, error) {
		if seen++; seen < s.nth {
			return true, nil
		}
		if s.group <= max(s.re.Groups, 1) {
			group := min(s.group, s.re.Groups)
			start, end = m[2*group], m[2*group+1]
		}
		return false, nil
	})
	return start, end, err
}
