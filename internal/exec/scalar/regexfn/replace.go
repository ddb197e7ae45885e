package regexfn

import (
	"skein/catalog"
	"skein/internal/exec/mem"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(withVariants(replaceFunction)...)
}

func replaceFunction(re2, _ regex.Dialect) []*scalar.Function {
	s := search{dialect: re2, allowGlobal: true}
	return []*scalar.Function{{Name: "regexp_replace",
		Doc:       `Replaces the first or the n-th match. With the flag g or with n = 0, replaces all matches. \1 to \9 insert a group, and \& the whole match.`,
		Overloads: append(s.forms("replacement", "flags", catalog.Text, replace), s.forms("replacement start", "n flags", catalog.Text, replace)...)}}
}

func replace(s *search) error {
	r := &replacer{}
	return s.f.Text(func(dst []byte, i int) ([]byte, error) {
		if !s.fixed || !s.loaded {
			if err := s.load(i); err != nil {
				return dst, err
			}
			r.template.parse(s.replacement, s.dialect == regex.DuckDB)
		}
		s.text = s.f.Args[0].BytesAt(i)
		r.out, r.start, r.copied = dst, len(dst), 0
		var err error
		if onlyFirst := s.nth == 1 || s.nth < 0 && !s.re.Global; onlyFirst {
			err = r.replaceFirst(s)
		} else {
			err = r.replaceChosen(s)
		}
		if err != nil || r.copied == len(s.text) {
			return r.out, err
		}
		return append(r.out, s.text[r.copied:]...), nil
	})
}

// replacer builds the result of one row.
type replacer struct {
	template template
	out      []byte
	start    int // of the row in out
	copied   int // the offset in the text up to which out has it
}

func (r *replacer) replaceFirst(s *search) error {
	m, err := s.re.Find(s.f, s.text, s.from)
	if m == nil || err != nil {
		return err
	}
	return r.replaceMatch(s, m)
}

// replaceChosen replaces the n-th match, or all matches.
func (r *replacer) replaceChosen(s *search) error {
	seen := 0
	return s.re.Each(s.f, s.text, s.from, func(m []int) (bool, error) {
		if s.dialect == regex.DuckDB && seen > 0 && m[1] == r.copied { // RE2 skips an empty match directly after a replaced one.
			return true, nil
		}
		if seen++; seen < s.nth {
			return true, nil
		}
		return s.nth <= 0, r.replaceMatch(s, m)
	})
}

// replaceMatch appends the text before a match, and the match's replacement.
func (r *replacer) replaceMatch(s *search, m []int) (err error) {
	out, text, t := r.out, s.text, &r.template
	size := m[0] - r.copied + t.size(text, m)
	if len(out)-r.start+size > mem.MaxText {
		return scalar.TooLong("regexp_replace")
	}
	if len(out)+size > cap(out) {
		if out, err = s.f.Grow(out, size); err != nil {
			return err
		}
	}
	if m[0] > r.copied {
		out = append(out, text[r.copied:m[0]]...)
	}
	r.out, r.copied = t.expand(out, text, m), m[1]
	return nil
}
