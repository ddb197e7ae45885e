package textfn

import (
	"bytes"
	"cmp"
	"math"
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	scalar.Register(&scalar.Function{Name: "format", NonStrict: true,
		Doc: "Inserts the arguments at %s (as text), %I (as an identifier) and %L (as a constant). The full form is %[n$][-][width]type.",
		Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeFormat},
			{Params: []scalar.Kind{scalar.Text, scalar.Printable}, Variadic: true, Result: scalar.Returns(catalog.Text), Make: makeFormat},
		}})
}

// formatter expands the template of one row.
type formatter struct {
	name    string // of the function
	args    []*columnar.Vector
	row     int
	rest    []byte // unread part of the template
	last    int    // number of the argument used last
	err     error
	scratch []byte
}

func makeFormat(*kernel.CallSite) (kernel.Func, error) {
	var s formatter
	return func(f *kernel.Frame) error {
		valid := f.WritableValid()
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			if isNull(f.Args[0], i) {
				columnar.ClearBit(valid, i)
				return dst, nil
			}
			s = formatter{name: "format", args: f.Args, row: i, rest: f.Args[0].BytesAt(i), scratch: s.scratch}
			return s.expand(f, dst, s.specifier)
		})
	}, nil
}

// expand appends the result. specifier reads what follows a percent sign. A negative width aligns to the left.
func (s *formatter) expand(f *kernel.Frame, dst []byte, specifier func() (value []byte, width int)) ([]byte, error) {
	for start := len(dst); ; {
		plain, rest, found := bytes.Cut(s.rest, []byte{'%'})
		dst, s.rest = append(dst, plain...), rest
		if !found {
			return dst, nil
		}
		if s.accept('%') {
			dst = append(dst, '%')
			continue
		}
		value, width := specifier()
		padding := max(0, max(width, -width)-countRunes(value))
		if len(dst)-start+len(value)+padding > mem.MaxText {
			return dst, scalar.TooLong(s.name)
		}
		if s.err == nil {
			dst, s.err = f.Grow(dst, len(value)+padding)
		}
		switch {
		case s.err != nil:
			return dst, s.err
		case width < 0:
			dst = appendRepeated(append(dst, value...), []byte{' '}, padding)
		default:
			dst = append(appendRepeated(dst, []byte{' '}, padding), value...)
		}
	}
}

func (s *formatter) fail(code sqlstate.Code, problem string) {
	s.err = cmp.Or(s.err, error(sqlstate.New(code, "%s: %s", s.name, problem)))
}

func (s *formatter) accept(c byte) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte{c})
	return found
}

func (s *formatter) number() (n int) {
	for ; len(s.rest) > 0 && s.rest[0] >= '0' && s.rest[0] <= '9'; s.rest = s.rest[1:] {
		if n = n*10 + int(s.rest[0]-'0'); n > math.MaxInt32 {
			s.fail(sqlstate.NumericOutOfRange, "a number in the template is out of range")
			return 0
		}
	}
	return n
}

// position reads n$, and returns 0 if the template has none here.
func (s *formatter) position() int {
	before := s.rest
	if n := s.number(); n > 0 && s.accept('$') {
		return n
	}
	s.rest = before
	return 0
}

// argument returns the argument at a position, or the next one for 0.
func (s *formatter) argument(position int) *columnar.Vector {
	s.last = cmp.Or(position, s.last+1)
	if s.last >= len(s.args) {
		s.fail(sqlstate.InvalidParameter, "too few arguments for the template")
		return s.args[0]
	}
	return s.args[s.last]
}

// width reads the flags and the width. A negative result aligns to the left.
func (s *formatter) width() (width int) {
	left := false
	for s.accept('-') {
		left = true
	}
	if !s.accept('*') {
		width = s.number()
	} else if v := s.argument(s.position()); !isNull(v, s.row) {
		n, err := casts.ParseInteger[int32](v.BytesAt(s.row))
		width, s.err = int(n), cmp.Or(s.err, err)
	}
	if left {
		return min(width, -width)
	}
	return width
}

// specifier reads what follows a percent sign.
func (s *formatter) specifier() (value []byte, width int) {
	position, width := s.position(), s.width()
	if len(s.rest) == 0 || strings.IndexByte("sIL", s.rest[0]) < 0 {
		s.fail(sqlstate.InvalidParameter, "a specifier must have the form %[n$][-][width] followed by s, I or L; write %% for a percent sign")
		return nil, 0
	}
	kind, v := s.rest[0], s.argument(position)
	s.rest, s.scratch = s.rest[1:], s.scratch[:0]
	switch null := isNull(v, s.row); {
	case kind == 'L':
		s.scratch = appendLiteral(s.scratch, v, s.row)
	case kind == 'I' && null:
		s.fail(sqlstate.Code("22004"), "NULL cannot be formatted as an identifier")
	case kind == 'I':
		s.scratch = appendIdentifier(s.scratch, v.BytesAt(s.row))
	case !null:
		return v.BytesAt(s.row), width
	}
	return s.scratch, width
}
