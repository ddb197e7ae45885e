package regexfn

import (
	"bytes"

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
	const fewParts = 16 // up to which a replacement is expanded only once
	var parts [][]byte  // of one replacement
	asDuckDB := s.dialect == regex.DuckDB
	return s.f.Text(func(dst []byte, i int) ([]byte, error) {
		start, last, seen := len(dst), 0, 0
		if err := s.load(i); err != nil {
			return dst, err
		}
		plain := bytes.IndexByte(s.replacement, '\\') < 0
		err := s.re.Each(s.f, s.text, s.from, func(m []int) (_ bool, err error) {
			if asDuckDB && seen > 0 && m[1] == last { // RE2 skips an empty match directly after a replaced one.
				return true, nil
			}
			if seen++; seen < s.nth {
				return true, nil
			}
			size, more := m[0]-last, s.nth == 0 || s.nth < 0 && s.re.Global
			if end := len(dst) + size + len(s.replacement); plain && end <= min(cap(dst), start+mem.MaxText) {
				dst, last = append(append(dst, s.text[last:m[0]]...), s.replacement...), m[1]
				return more, nil
			}
			parts = parts[:0]
			expandMatch(s.replacement, s.text, m, asDuckDB, func(part []byte) {
				if size += len(part); len(part) > 0 && len(parts) <= fewParts {
					parts = append(parts, part)
				}
			})
			if len(dst)-start+size > mem.MaxText {
				return false, scalar.TooLong("regexp_replace")
			}
			if dst, err = s.f.Grow(dst, size); err != nil {
				return false, err
			}
			if dst = append(dst, s.text[last:m[0]]...); len(parts) > fewParts {
				parts = parts[:0]
				expandMatch(s.replacement, s.text, m, asDuckDB, func(part []byte) { dst = append(dst, part...) })
			}
			for _, part := range parts {
				dst = append(dst, part...)
			}
			last = m[1]
			return more, nil
		})
		if err != nil {
			return dst, err
		}
		return append(dst, s.text[last:]...), nil
	})
}

// expandMatch emits the parts of a replacement in which \1 to \9 and \& are parts of
// the match and \\ is a backslash. With zero, \0 is the whole match too.
func expandMatch(with, p []byte, m []int, zero bool, emit func([]byte)) {
	for {
		k := bytes.IndexByte(with, '\\')
		if k < 0 || k+1 == len(with) {
			emit(with)
			return
		}
		switch c := with[k+1]; {
		case c == '&' || c >= '1' && c <= '9' || zero && c == '0':
			emit(with[:k])
			group := 0
			if c != '&' {
				group = int(c - '0')
			}
			if 2*group+1 < len(m) && m[2*group] >= 0 {
				emit(p[m[2*group]:m[2*group+1]])
			}
		case c == '\\':
			emit(with[:k+1])
		default:
			emit(with[:k+2])
		}
		with = with[k+2:]
	}
}
