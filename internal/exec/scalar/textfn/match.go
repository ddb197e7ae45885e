package textfn

import (
	"bytes"
	"unicode/utf8"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/textsearch"
	"skein/sqlstate"
)

func init() { scalar.Register(matchFunctions()...) }

func matchFunctions() []*scalar.Function {
	fs := []*scalar.Function{
		{Name: "starts_with", Aliases: []string{"^@", "prefix"}, Total: true, Properties: scalar.NeverFails | scalar.LeakproofComparison,
			Doc: "Whether the first argument starts with the second.", Overloads: []scalar.Overload{testForm(bytes.HasPrefix)}},
		{Name: "ends_with", Aliases: []string{"suffix"}, Total: true, Properties: scalar.NeverFails,
			Doc: "Whether the first argument ends with the second.", Overloads: []scalar.Overload{testForm(bytes.HasSuffix)}},
		{Name: "contains", Total: true, Properties: scalar.NeverFails,
			Doc: "Whether the first argument contains the second.", Overloads: []scalar.Overload{testForm(bytes.Contains)}},
	}
	for _, m := range []struct {
		name, symbol, doc string
		fold, negate      bool
	}{
		{"like", "~~", `Matches a pattern: % stands for any text, _ for one character; the third argument is the escape character, by default a backslash.`, false, false},
		{"not like", "!~~", "The negation of like.", false, true},
		{"ilike", "~~*", "Case-insensitive like.", true, false},
		{"not ilike", "!~~*", "The negation of ilike.", true, true},
	} {
		make := makeLike(m.fold, m.negate)
		fs = append(fs, &scalar.Function{Name: m.name, Aliases: []string{m.symbol}, Infix: true, Doc: m.doc, Total: true,
			Properties: scalar.PropagatesNulls | scalar.FirstArgumentNeverFails,
			Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: make},
				{Params: []scalar.Kind{scalar.Text, scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: make},
			}})
		if !m.fold {
			fs = append(fs, function(m.name, "",
				scalar.Overload{Params: []scalar.Kind{scalar.Bytea, scalar.Bytea}, Result: scalar.Returns(catalog.Boolean), Make: make},
				scalar.Overload{Params: []scalar.Kind{scalar.Bytea, scalar.Bytea, scalar.Bytea}, Result: scalar.Returns(catalog.Boolean), Make: make}))
		}
	}
	return fs
}

// liker matches rows against a pattern, which may change from row to row.
type liker struct {
	fold    bool
	binary  bool // each byte is one character
	source  []byte
	escape  rune
	pattern kernel.LikePattern
	valid   bool // pattern is compiled from source
	mapped  []byte

	finder textsearch.Finder // has the needle of pattern, or none
}

// prepare compiles the pattern unless it is the one of the row before.
func (l *liker) prepare(source []byte, escape rune) error {
	if l.valid && l.escape == escape && bytes.Equal(l.source, source) {
		return nil
	}
	l.source = append(l.source[:0], source...)
	l.escape = escape
	l.finder.Reset()
	if l.fold {
		escape = kernel.ToLower(escape)
	}
	err := l.pattern.Compile(l.normalized(source), escape)
	l.valid = err == nil
	return err
}

// normalized returns a text or a pattern as the matcher needs it. The result is valid until the next call.
func (l *liker) normalized(p []byte) []byte {
	switch {
	case l.fold:
		l.mapped = kernel.AppendLower(l.mapped[:0], p)
	case l.binary:
		l.mapped = appendAsRunes(l.mapped[:0], p)
	default:
		return p
	}
	return l.mapped
}

// candidates returns the rows that have a part of the pattern, or false if all must be tried.
func (l *liker) candidates(f *kernel.Frame) ([]int32, bool) {
	needle := l.pattern.Needle(l.fold)
	if l.binary || len(needle) < textsearch.MinNeedle || len(needle) > textsearch.MaxNeedle || l.pattern.Anchored() {
		return nil, false
	}
	if l.finder.Empty() {
		l.finder.Add(needle, l.fold)
	}
	return l.finder.Rows(f)
}

// LikeLiterals returns texts that every match of a pattern contains. With fold, as for ILIKE, they are in lower case.
// It returns nil if the pattern or the escape is invalid.
func LikeLiterals(pattern, escape string, fold bool) []string {
	l := liker{fold: fold}
	r, err := l.escapeOf([]byte(escape))
	if err != nil || l.prepare([]byte(pattern), r) != nil {
		return nil
	}
	return l.pattern.Literals()
}

func appendAsRunes(dst, p []byte) []byte {
	for _, c := range p {
		dst = utf8.AppendRune(dst, rune(c))
	}
	return dst
}

// escapeOf reads the escape argument: one character, or nothing for none.
func (l *liker) escapeOf(p []byte) (rune, error) {
	if len(p) == 0 {
		return 0, nil
	}
	r, n := utf8.DecodeRune(p)
	if l.binary {
		r, n = rune(p[0]), 1
	}
	if n != len(p) {
		return 0, sqlstate.New(sqlstate.InvalidEscape, "invalid escape string %q", p).
			WithHint("Escape string must be empty or one character.")
	}
	return r, nil
}

// longPattern is the length from which one match may take long enough to cancel.
const longPattern = 64

func makeLike(fold, negate bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		l := &liker{fold: fold, binary: scalar.KindOf(site.Args[0]) == scalar.Bytea}
		flip := kernel.BoolToByte(negate)
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[byte](f)
			text, pattern := f.Args[0], f.Args[1]
			escapes := columnar.NewConst(catalog.Text, []byte{'\\'}, f.N)
			if len(f.Args) == 3 {
				escapes = f.Args[2]
			}
			load := func(i int) error {
				escape, err := l.escapeOf(escapes.BytesAt(i))
				if err == nil {
					err = f.ReserveUpTo(preparedBytes * len(pattern.BytesAt(i)))
				}
				if err == nil {
					err = l.prepare(pattern.BytesAt(i), escape)
				}
				if err == nil && len(l.source) > longPattern {
					l.pattern.Cancelled = func() bool { return f.Interrupted() != nil }
				}
				return err
			}
			rows, fixed := f.Rows(), pattern.Const && escapes.Const
			if fixed && len(rows) > 0 {
				if err := load(0); err != nil {
					return err
				}
				if found, ok := l.candidates(f); ok {
					rows = found
					kernel.Repeat(out, copy(out, []byte{flip}))
					if l.pattern.IsNeedle(fold) {
						for _, row := range rows {
							out[row] ^= 1
						}
						return nil
					}
				}
			}
			direct := !fixed && !fold && !l.binary && escapes.Const && string(escapes.BytesAt(0)) == `\`
			for _, row := range rows {
				if direct {
					if t, p := text.BytesAt(int(row)), pattern.BytesAt(int(row)); suitsDirectLike(t, p) {
						out[row] = kernel.BoolToByte(directLike(t, p)) ^ flip
						continue
					}
				}
				if !fixed {
					if err := load(int(row)); err != nil {
						return err
					}
				}
				out[row] = kernel.BoolToByte(l.pattern.Match(l.normalized(text.BytesAt(int(row))))) ^ flip
				if !l.pattern.Active() {
					return f.Interrupted()
				}
			}
			return nil
		}, nil
	}
}

// preparedBytes is about the memory that a pattern of LIKE takes for each of its bytes.
const preparedBytes = 32
