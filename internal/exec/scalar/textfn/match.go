package textfn

import (
	"bytes"
	"unicode"
	"unicode/utf8"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(matchFunctions()...) }

func matchFunctions() []*scalar.Function {
	fs := []*scalar.Function{{Name: "starts_with", Aliases: []string{"^@"}, Total: true, Doc: "Whether the first argument starts with the second.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(func(f *kernel.Frame) error {
			out := kernel.FixedOut[byte](f)
			return f.Each(func(i int) error {
				out[i] = kernel.BoolToByte(bytes.HasPrefix(f.Args[0].BytesAt(i), f.Args[1].BytesAt(i)))
				return nil
			})
		})}}}}
	for _, m := range []struct {
		name, doc    string
		fold, negate bool
	}{
		{"like", `Matches a pattern: % stands for any text, _ for one character; the third argument is the escape character, by default a backslash.`, false, false},
		{"not like", "The negation of like.", false, true},
		{"ilike", "Case-insensitive like.", true, false},
		{"not ilike", "The negation of ilike.", true, true},
	} {
		make := makeLike(m.fold, m.negate)
		fs = append(fs, &scalar.Function{Name: m.name, Infix: true, Doc: m.doc, Total: true, Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: make},
			{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: make},
		}})
	}
	return fs
}

// liker matches rows against a pattern that changes rarely.
type liker struct {
	fold    bool
	source  []byte
	escape  rune
	pattern *kernel.LikePattern
	lower   []byte
}

// prepare compiles the pattern unless it is the one of the row before.
func (l *liker) prepare(source []byte, escape rune) error {
	if l.pattern != nil && l.escape == escape && bytes.Equal(l.source, source) {
		return nil
	}
	l.source = append(l.source[:0], source...)
	l.escape = escape
	text := l.source
	if l.fold {
		text = kernel.Lower(text)
		escape = unicode.ToLower(escape)
	}
	var err error
	l.pattern, err = kernel.CompileLike(bytes.Clone(text), escape)
	return err
}

func (l *liker) match(p []byte) bool {
	if l.fold {
		l.lower = kernel.AppendMapped(l.lower[:0], p, unicode.ToLower)
		p = l.lower
	}
	return l.pattern.Match(p)
}

// escapeOf reads the escape argument: one character, or nothing for none.
func escapeOf(p []byte) (rune, error) {
	if len(p) == 0 {
		return 0, nil
	}
	r, n := utf8.DecodeRune(p)
	if n != len(p) {
		return 0, sqlstate.New(sqlstate.InvalidEscape, "invalid escape string %q", p).
			WithHint("Escape string must be empty or one character.")
	}
	return r, nil
}

// longPattern is the length from which one match may take long enough to cancel.
const longPattern = 64

func makeLike(fold, negate bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		l := &liker{fold: fold}
		flip := kernel.BoolToByte(negate)
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[byte](f)
			text, pattern := f.Args[0], f.Args[1]
			escapes := columnar.NewConst(catalog.Text, []byte{'\\'}, f.N)
			if len(f.Args) == 3 {
				escapes = f.Args[2]
			}
			fixed := pattern.Const && escapes.Const
			ready := false
			return f.Each(func(i int) error {
				if !ready {
					escape, err := escapeOf(escapes.BytesAt(i))
					if err != nil {
						return err
					}
					if err := l.prepare(pattern.BytesAt(i), escape); err != nil {
						return err
					}
					if len(l.source) > longPattern {
						l.pattern.Cancelled = func() bool { return f.Interrupted() != nil }
					}
					ready = fixed
				}
				out[i] = kernel.BoolToByte(l.match(text.BytesAt(i))) ^ flip
				if !l.pattern.Active() {
					return f.Interrupted()
				}
				return nil
			})
		}, nil
	}
}
