package arrayfn

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// MaxDimensions is the most dimensions that SQL can give an array.
const MaxDimensions = 6

// TextDimensions returns the number of dimensions of an array's text, judged by its
// opening braces. It returns 0 if the array is empty.
func TextDimensions(text string) int {
	_, body, _ := strings.Cut(text, "{")
	rest := strings.TrimLeft(body, "{"+spaces)
	if rest == "" || rest[0] == '}' {
		return 0
	}
	return 1 + strings.Count(body[:len(body)-len(rest)], "{")
}

// parser splits the text of an array or row. The leaves and fields stay text.
type parser struct {
	f          *kernel.Frame
	text, rest []byte
	item       []byte
	lengths    []int // of each dimension, or -1 while unknown
	ragged     bool  // subarrays may be NULL or differ in length
}

// RaggedText is the function that does what SplitRagged does. The binder evaluates it, so no plan has it.
const RaggedText = "ragged text"

func init() {
	scalar.Register(internal(RaggedText, false, func(*kernel.CallSite) (kernel.Func, error) { return (&parser{ragged: true}).kernel, nil }))
}

// SplitRagged converts text to a list type whose leaves are text. Unlike the cast, it
// accepts subarrays that are NULL or differ in length, which a column can hold.
func SplitRagged(text *columnar.Vector, sel []int32, to arrow.DataType) (*columnar.Vector, error) {
	split := step{to: to, kernel: (&parser{ragged: true}).kernel}
	return split.run(&kernel.Frame{Scratch: new(kernel.Scratch)}, text, text.Len, sel)
}

func (p *parser) kernel(f *kernel.Frame) error {
	p.f = f
	return f.Build(func(b *columnar.Builder, i int) error {
		p.text = f.Args[0].BytesAt(i)
		p.rest = bytes.Trim(p.text, spaces)
		if row, ok := b.Type().(*arrow.StructType); ok {
			return p.row(b, row.NumFields())
		}
		return p.array(b)
	})
}

func (p *parser) malformed(kind, detail string) error {
	return sqlstate.New(sqlstate.InvalidText, "malformed %s literal: %.200q", kind, p.text).WithDetail("%s", detail)
}

// take consumes c if it is the next byte.
func (p *parser) take(c byte) bool {
	if len(p.rest) == 0 || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// token is take after white space.
func (p *parser) token(c byte) bool {
	for len(p.rest) > 0 && isSpace(p.rest[0]) {
		p.rest = p.rest[1:]
	}
	return p.take(c)
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func (p *parser) array(b *columnar.Builder) error {
	if err := p.bounds(); err != nil {
		return err
	}
	dims := dimensions(b.Type())
	if len(p.lengths) > 0 && (len(p.lengths) != dims || !p.token('=')) {
		return p.malformed("array", "The bounds must cover each dimension and be followed by an equals sign.")
	}
	for len(p.lengths) < dims {
		p.lengths = append(p.lengths, -1)
	}
	if !p.token('{') {
		return p.malformed("array", "An array starts with a brace, as in {1,2}.")
	}
	err := p.list(b, 0)
	if err == nil && len(p.rest) > 0 {
		return p.malformed("array", "There is text after the closing brace.")
	}
	return err
}

// bounds reads a prefix such as [1:2][1:3] into lengths.
func (p *parser) bounds() error {
	for p.lengths = p.lengths[:0]; p.token('['); {
		var inside []byte
		inside, p.rest, _ = bytes.Cut(p.rest, []byte("]"))
		lower, upper, both := strings.Cut(string(inside), ":")
		if !both {
			lower, upper = "1", lower
		}
		low, lowErr := strconv.Atoi(lower)
		high, highErr := strconv.Atoi(upper)
		if lowErr != nil || highErr != nil || high < low {
			return p.malformed("array", "Elements stand in braces, as in {1,2}. Brackets hold bounds, as in [1:2].")
		}
		if low != 1 {
			return lowerBoundError()
		}
		p.lengths = append(p.lengths, high)
	}
	return nil
}

// elementsPerCheck is how many elements are read between two checks of the size. Each may add 4 bytes to its text.
const elementsPerCheck = 64

// list reads one list, after its opening brace. A list without leaves is appended only at
// depth 0, so {{},{}} is the empty array.
func (p *parser) list(b *columnar.Builder, depth int) error {
	n, child := 0, b.Child(0)
	before := child.Len()
	for ; !p.token('}'); n++ {
		if n > 0 && !p.token(',') {
			return p.malformed("array", "A comma or a closing brace must follow each element.")
		}
		var err error
		switch nested := p.token('{'); {
		case p.ragged && !nested && depth+1 < len(p.lengths) && bytes.HasPrefix(p.rest, nullWord):
			p.rest = p.rest[len(nullWord):]
			child.AppendNull()
		case nested != (depth+1 < len(p.lengths)):
			err = p.depthError(n == 0 && p.lengths[depth] < 0)
		case nested:
			err = p.list(child, depth+1)
		default:
			err = p.element(child)
		}
		if err == nil && n%elementsPerCheck == elementsPerCheck-1 {
			err = p.f.Fits(0)
		}
		if err != nil {
			return err
		}
	}
	if want := p.lengths[depth]; want >= 0 && want != n {
		return p.malformed("array", "The subarrays must have the same length and match the bounds.")
	}
	if !p.ragged {
		p.lengths[depth] = n
	}
	if depth == 0 || p.ragged || child.Len() > before {
		b.EndValue()
	}
	return nil
}

// depthError reports a leaf or subarray at the wrong depth. The first one determines the
// dimensions of the text.
func (p *parser) depthError(first bool) error {
	if !first || !bytes.HasSuffix(p.rest, []byte("}")) {
		return p.malformed("array", "All elements must be nested in the same number of braces.")
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "an array whose dimensions differ from those of its type is not supported: %.200q", p.text).
		WithHint("Write one [] in the type for each dimension, as in integer[][].")
}

func (p *parser) element(b *columnar.Builder) error {
	quoted := p.take('"')
	literal, end := quoted, 0 // end excludes trailing white space
	for p.item = p.item[:0]; !quoted || !p.take('"'); p.rest = p.rest[1:] {
		escaped := p.take('\\')
		if len(p.rest) == 0 {
			return p.malformed("array", "The text ends inside an element.")
		}
		c := p.rest[0]
		if !quoted && !escaped && strings.IndexByte(`{},"`, c) >= 0 {
			break
		}
		p.item, literal = append(p.item, c), literal || escaped
		if quoted || escaped || !isSpace(c) {
			end = len(p.item)
		}
	}
	switch item := p.item[:end]; {
	case !literal && end == 0:
		return p.malformed("array", `An element is missing. Write "" for an empty string.`)
	case !literal && bytes.EqualFold(item, nullWord):
		b.AppendNull()
		return nil
	default:
		return b.AppendBytes(item)
	}
}

func (p *parser) row(b *columnar.Builder, fields int) error {
	k := 0
	for opening := byte('('); k < fields && p.take(opening); k, opening = k+1, ',' {
		if err := p.field(b.Child(k)); err != nil {
			return err
		}
	}
	if k < fields || string(p.rest) != ")" {
		return p.malformed("record", fmt.Sprintf("The row must have %d fields in parentheses, separated by commas.", fields))
	}
	b.EndValue()
	return nil
}

// field reads one field of a row. A field without any text is NULL.
func (p *parser) field(b *columnar.Builder) error {
	quoted, before := false, len(p.rest)
	for p.item = p.item[:0]; len(p.rest) > 0 && (quoted || p.rest[0] != ',' && p.rest[0] != ')'); {
		switch {
		case !p.take('"'):
			if p.take('\\'); len(p.rest) > 0 {
				p.item, p.rest = append(p.item, p.rest[0]), p.rest[1:]
			}
		case quoted && p.take('"'):
			p.item = append(p.item, '"')
		default:
			quoted = !quoted
		}
	}
	if len(p.rest) == before {
		b.AppendNull()
		return nil
	}
	return b.AppendBytes(p.item)
}
