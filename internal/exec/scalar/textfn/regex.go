package textfn

import (
	"bytes"
	"regexp"
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/mathfn"
	"skein/sqlstate"
)

func init() { scalar.Register(regexFunctions()...) }

// invalidRegexp is PostgreSQL's invalid_regular_expression.
const invalidRegexp = sqlstate.Code("2201B")

// Patterns follow the syntax of RE2 (package regexp), which runs in time linear
// in the text; PostgreSQL's back references and look-around are errors.
func regexFunctions() []*scalar.Function {
	var fs []*scalar.Function
	for _, m := range []struct {
		name, doc    string
		fold, negate bool
	}{
		{"~", "Whether the text matches a regular expression (RE2 syntax).", false, false},
		{"!~", "The negation of ~.", false, true},
		{"~*", "Case-insensitive ~.", true, false},
		{"!~*", "The negation of ~*.", true, true},
	} {
		f := &scalar.Function{Name: m.name, Infix: true, Doc: m.doc, Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: makeRegexMatch(m.fold, m.negate)},
		}}
		if m.name == "~" {
			f.Doc += " With one operand, bitwise NOT."
			f.Overloads = append(f.Overloads, mathfn.BitNot()...)
		}
		fs = append(fs, f)
	}
	return append(fs,
		&scalar.Function{Name: "regexp_like", Doc: "Whether the text matches a regular expression, with flags such as i if given.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: makeRegexMatch(false, false)},
			{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: makeRegexMatch(false, false)},
		}},
		&scalar.Function{Name: "regexp_replace", Doc: `Replaces the first match of a regular expression, or all matches with the flag g. \1 to \9 and \& insert a captured group and the whole match.`,
			Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeRegexReplace},
				{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeRegexReplace},
			}},
		&scalar.Function{Name: "regexp_substr", Doc: "The first match of a regular expression, NULL if there is none.", NonStrict: true, Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeRegexSubstr}}},
		&scalar.Function{Name: "regexp_count", Doc: "Counts the matches of a regular expression.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Integer), Make: makeRegexCount}}},
	)
}

// regexCache holds the compiled form of a pattern that changes rarely.
type regexCache struct {
	pattern, flags []byte
	global         bool
	re             *regexp.Regexp
	resumed        *regexp.Regexp // re behind any one character; made on demand
}

// compile prepares a pattern with PostgreSQL's flags.
func (c *regexCache) compile(pattern, flags []byte, fold bool) error {
	if c.re != nil && bytes.Equal(c.pattern, pattern) && bytes.Equal(c.flags, flags) {
		return nil
	}
	// The dot matches newlines, ^ and $ only the ends of the text.
	mode, quoted := "s", false
	c.global = false
	for _, f := range flags {
		switch f {
		case 'g':
			c.global = true
		case 'i':
			fold = true
		case 'c':
			fold = false
		case 'q':
			quoted = true
		case 'n', 'm':
			mode = "m"
		case 's':
			mode = "s"
		default:
			return sqlstate.New(sqlstate.InvalidParameter, "invalid regular expression option: %q", f)
		}
	}
	if fold {
		mode += "i"
	}
	text := string(pattern)
	if quoted {
		text = regexp.QuoteMeta(text)
	}
	re, err := regexp.Compile("(?" + mode + ")" + text)
	if err != nil {
		text = strings.TrimPrefix(err.Error(), "error parsing regexp: ")
		return sqlstate.New(invalidRegexp, "invalid regular expression: %s", text).
			WithHint("Regular expressions have RE2's syntax, without back references and look-around.")
	}
	c.pattern, c.flags, c.re = append(c.pattern[:0], pattern...), append(c.flags[:0], flags...), re
	c.resumed = nil
	return nil
}

// flagsAt is the optional flags argument of row i.
func flagsAt(args []*columnar.Vector, k, i int) []byte {
	if len(args) <= k {
		return nil
	}
	return args[k].BytesAt(i)
}

func makeRegexMatch(fold, negate bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		c := &regexCache{}
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[byte](f)
			return f.Each(func(i int) error {
				err := c.compile(f.Args[1].BytesAt(i), flagsAt(f.Args, 2, i), fold)
				if err != nil {
					return err
				}
				found, err := c.matches(f, f.Args[0].BytesAt(i))
				out[i] = kernel.BoolToByte(found != negate)
				return err
			})
		}, nil
	}
}

func makeRegexCount(*kernel.CallSite) (kernel.Func, error) {
	c := &regexCache{}
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[int32](f)
		return f.Each(func(i int) error {
			err := c.compile(f.Args[1].BytesAt(i), nil, false)
			if err != nil {
				return err
			}
			out[i] = 0
			return c.each(f, f.Args[0].BytesAt(i), func([]int) error { out[i]++; return nil })
		})
	}, nil
}

func makeRegexSubstr(*kernel.CallSite) (kernel.Func, error) {
	c := &regexCache{}
	return func(f *kernel.Frame) error {
		f.Out.Valid = nil
		valid := f.WritableValid()
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			if f.Args[0].IsNull(i) || f.Args[1].IsNull(i) {
				columnar.ClearBit(valid, i)
				return dst, nil
			}
			err := c.compile(f.Args[1].BytesAt(i), nil, false)
			if err != nil {
				return dst, err
			}
			m, err := c.first(f, f.Args[0].BytesAt(i))
			if err != nil {
				return dst, err
			}
			if m == nil {
				columnar.ClearBit(valid, i)
				return dst, nil
			}
			return append(dst, f.Args[0].BytesAt(i)[m[0]:m[1]]...), nil
		})
	}, nil
}

func makeRegexReplace(*kernel.CallSite) (kernel.Func, error) {
	c := &regexCache{}
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			err := c.compile(f.Args[1].BytesAt(i), flagsAt(f.Args, 3, i), false)
			if err != nil {
				return dst, err
			}
			return c.replace(f, dst, f.Args[0].BytesAt(i), f.Args[2].BytesAt(i))
		})
	}, nil
}

func (c *regexCache) replace(f *kernel.Frame, dst, p, with []byte) (_ []byte, err error) {
	start, last := len(dst), 0
	one := func(m []int) (err error) {
		size := m[0] - last
		expandMatch(with, p, m, func(part []byte) { size += len(part) })
		if len(dst)-start+size > mem.MaxText {
			return scalar.TooLong("regexp_replace")
		}
		if dst, err = f.Grow(dst, size); err != nil {
			return err
		}
		dst = append(dst, p[last:m[0]]...)
		expandMatch(with, p, m, func(part []byte) { dst = append(dst, part...) })
		last = m[1]
		return f.Interrupted()
	}
	var m []int
	if c.global {
		err = c.each(f, p, one)
	} else if m, err = c.first(f, p); m != nil && err == nil {
		err = one(m)
	}
	if err != nil {
		return dst, err
	}
	return append(dst, p[last:]...), nil
}

// expandMatch emits the parts of a replacement in which \1 to \9 and \& are parts of
// the match and \\ is a backslash.
func expandMatch(with, p []byte, m []int, emit func([]byte)) {
	for {
		k := bytes.IndexByte(with, '\\')
		if k < 0 || k+1 == len(with) {
			emit(with)
			return
		}
		switch c := with[k+1]; {
		case c == '&' || c >= '1' && c <= '9':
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
