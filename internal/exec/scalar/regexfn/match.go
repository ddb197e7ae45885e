package regexfn

import (
	"bytes"
	"cmp"
	"strings"
	"unicode/utf8"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(withVariants(matchFunctions)...)
	scalar.Extend(scalar.RegexFamily, withVariants(substringFunction)...)
	scalar.Register(withDuckDBVariants(func(dialect regex.Dialect) []*scalar.Function {
		return []*scalar.Function{
			{Name: "regexp_full_match", Total: true, Doc: "Whether the whole text matches a regular expression.",
				Overloads: search{dialect: dialect, rewrite: anchored}.forms("", "flags", catalog.Boolean, test(true))},
			{Name: "regexp_extract", Total: true, Doc: "The first match or its group subexpr, an empty text if there is none.",
				Overloads: search{dialect: dialect}.forms("", "subexpr flags", catalog.Text, extract)},
		}
	})...)
	scalar.Register(
		&scalar.Function{Name: "similar_to_escape", Doc: "The regular expression for a SIMILAR TO pattern and its escape character.",
			Overloads: []scalar.Overload{scalar.ExpandingForm(fromSimilar, scalar.Text), scalar.ExpandingForm(fromSimilar, scalar.Text, scalar.Text)}},
	)
}

func matchFunctions(re2, posix regex.Dialect) []*scalar.Function {
	operator := func(name, flags string, want bool, doc string) *scalar.Function {
		forms := search{dialect: re2, condition: true, implied: flags}.forms("", "", catalog.Boolean, test(want))
		forms[0].Names = nil
		return &scalar.Function{Name: name, Infix: true, Total: true, Properties: scalar.FirstArgumentNeverFails, Doc: doc, Overloads: forms}
	}
	return []*scalar.Function{
		operator("~", "", true, "Whether the text matches a regular expression."),
		operator("!~", "", false, "The negation of ~."),
		operator("~*", "i", true, "Case-insensitive ~."),
		operator("!~*", "i", false, "The negation of ~*."),
		{Name: "regexp_like", Total: true, Doc: "Whether the text matches a regular expression.",
			Overloads: search{dialect: re2, condition: true, allowGlobal: true}.forms("", "flags", catalog.Boolean, test(true))},
		{Name: "regexp_count", Doc: "Counts the matches of a regular expression.",
			Overloads: search{dialect: re2}.forms("", "start flags", catalog.Integer, count)},
		{Name: "regexp_instr", Doc: "The position of the n-th match or of its group subexpr, 0 if there is none. With endoption 1, the position behind it.",
			Overloads: search{dialect: posix}.forms("", "start n endoption flags subexpr", catalog.Integer, position)},
		{Name: "regexp_substr", MayBeNull: true, Doc: "The n-th match or its group subexpr, NULL if there is none.",
			Overloads: search{dialect: re2}.forms("", "start n flags subexpr", catalog.Text, substring)},
		{Name: "similar to", Infix: true, Internal: true, Doc: "Whether the text matches the result of similar_to_escape.",
			Overloads: search{dialect: posix, condition: true}.forms("", "", catalog.Boolean, test(true))},
	}
}

func substringFunction(_, posix regex.Dialect) []*scalar.Function {
	firstGroup := search{dialect: posix, group: 1}
	similar := search{dialect: posix, group: 1, rewrite: func(pattern, escape string) (string, string, error) {
		source, err := regex.FromSimilar(pattern, escape)
		return source, "", err
	}}
	return []*scalar.Function{{Name: "substring", MayBeNull: true,
		Doc:       "With a regular expression, its first group or else its match. With an escape character, the marked part of a SIMILAR pattern.",
		Overloads: append(firstGroup.forms("", "", catalog.Text, substring), similar.forms("escape", "", catalog.Text, substring)...)}}
}

// anchored makes a pattern match only whole texts.
func anchored(pattern, flags string) (string, string, error) {
	if strings.ContainsAny(flags, "beq") {
		return "", "", sqlstate.New(sqlstate.InvalidParameter, "regexp_full_match does not accept the flags b, e and q")
	}
	_, err := regex.Compile(pattern, flags, regex.RE2) // the added group could balance a faulty pattern
	return `\A(?:` + pattern + `)\z`, flags, err
}

func test(want bool) func(*search) error {
	return func(s *search) error {
		out := kernel.FixedOut[byte](s.f)
		match := func(i int) error {
			if err := s.load(i); err != nil {
				return err
			}
			found, err := s.re.Match(s.f, s.text)
			out[i] = kernel.BoolToByte(found == want)
			return err
		}
		rows, ok := s.candidates()
		if !ok {
			return s.f.Each(match)
		}
		kernel.Repeat(out, copy(out, []byte{kernel.BoolToByte(!want)}))
		for _, row := range rows {
			if err := cmp.Or(match(int(row)), s.f.Interrupted()); err != nil {
				return err
			}
		}
		return nil
	}
}

func count(s *search) error {
	out := kernel.FixedOut[int32](s.f)
	return s.f.Each(func(i int) error {
		out[i] = 0
		return s.each(i, func([]int) (bool, error) {
			out[i]++
			return true, nil
		})
	})
}

func position(s *search) error {
	out := kernel.FixedOut[int32](s.f)
	return s.f.Each(func(i int) error {
		start, end, err := s.locate(i)
		out[i] = 0
		if start >= 0 {
			out[i] = int32(utf8.RuneCount(s.text[:start+s.end*(end-start)])) + 1
		}
		return err
	})
}

func substring(s *search) error {
	valid := s.f.WritableValid()
	return s.f.Text(func(dst []byte, i int) ([]byte, error) {
		start, end, err := s.locate(i)
		if start < 0 {
			columnar.ClearBit(valid, i)
			return dst, err
		}
		return append(dst, s.text[start:end]...), err
	})
}

func extract(s *search) error {
	return s.f.Text(func(dst []byte, i int) ([]byte, error) {
		start, end, err := s.locate(i)
		if start < 0 && bytes.IndexByte(s.option, 'k') >= 0 { // DuckDB's flag keeps a text without a match.
			return append(dst, s.text...), err
		}
		if start < 0 || s.group > s.re.Groups {
			return dst, err
		}
		return append(dst, s.text[start:end]...), err
	})
}

func fromSimilar(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	escape := `\`
	if len(args) > 1 {
		escape = string(args[1].BytesAt(i))
	}
	source, err := regex.FromSimilar(string(args[0].BytesAt(i)), escape)
	return append(dst, source...), err
}
