package textfn

import (
	"bytes"
	"unicode"
	"unicode/utf8"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(matchFunctions()...) }

func matchFunctions() []*scalar.Function {
	fs := []*scalar.Function{
		{Name: "starts_with", Aliases: []string{"^@", "prefix"}, Total: true, Doc: "Whether the first argument starts with the second.", Overloads: []scalar.Overload{testForm(bytes.HasPrefix)}},
		{Name: "ends_with", Aliases: []string{"suffix"}, Total: true, Doc: "Whether the first argument ends with the second.", Overloads: []scalar.Overload{testForm(bytes.HasSuffix)}},
		{Name: "contains", Total: true, Doc: "Whether the first argument contains the second.", Overloads: []scalar.Overload{testForm(bytes.Contains)}},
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
		fs = append(fs, &scalar.Function{Name: m.name, Aliases: []string{m.symbol}, Infix: true, Doc: m.doc, Total: true, Overloads: []scalar.Overload{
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

	candidates []int32
}

// prepare compiles the pattern unless it is the one of the row before.
func (l *liker) prepare(source []byte, escape rune) error {
	if l.valid && l.escape == escape && bytes.Equal(l.source, source) {
		return nil
	}
	l.source = append(l.source[:0], source...)
	l.escape = escape
	if l.fold {
		escape = unicode.ToLower(escape)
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

// findCandidates searches the bytes of all rows at once for a part of the pattern, and lists
// the rows that may match. It returns false if such a search does not pay.
func (l *liker) findCandidates(f *kernel.Frame) bool {
	text, needle := f.Args[0], l.pattern.Needle(l.fold)
	if l.binary || len(needle) < 2 || l.pattern.Anchored() || text.Const || text.Dict != nil || f.Sel != nil && 4*len(f.Sel) < f.N {
		return false
	}
	l.candidates = l.candidates[:0]
	fold, last := kernel.BoolToByte(l.fold)<<5, len(needle)-1
	data, row := text.Data[:text.Offsets[f.N]], 0
	for at := int(text.Offsets[0]); ; {
		found := simd.IndexPair(data[at:], needle[0]|fold, needle[last]|fold, last, fold)
		if found < 0 {
			return true
		}
		at += found
		same := 1
		for same < last && data[at+same]|fold == needle[same]|fold {
			same++
		}
		if same < last {
			at++
			continue
		}
		for int(text.Offsets[row+1]) <= at {
			row++
		}
		end := int(text.Offsets[row+1])
		if at+last < end {
			l.candidates = append(l.candidates, int32(row))
		}
		at = end
	}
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
				if len(l.source) <= longPattern && l.findCandidates(f) {
					rows = l.candidates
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
