package textfn

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	form := func(params ...scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: params, Variadic: len(params) > 1, Match: printfTypes, Result: scalar.Returns(catalog.Text), Make: makePrintf}
	}
	scalar.Register(function("printf", "Formats the arguments as C does, at %[n$][flags][width][.precision]type. The flag , groups thousands.",
		form(scalar.Text), form(scalar.Text, scalar.Printable)))
}

// printfTypes leaves four types of arguments: bigint, double precision, boolean and text.
func printfTypes(args []arrow.DataType) []arrow.DataType {
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		switch kind := scalar.KindOf(a); {
		case i == 0 && kind != scalar.Text && kind != scalar.Unknown:
			return nil
		case kind.IsInteger():
			types[i] = catalog.BigInt
		case kind.IsNumber():
			types[i] = catalog.Double
		case kind == scalar.Bool:
			types[i] = a
		default:
			types[i] = catalog.Text
		}
	}
	return types
}

// maxDigits bounds the precision of a number, and the width that is filled with zeros.
const maxDigits = 2000

// printer expands the template of printf for one row.
type printer struct {
	formatter
	// The rest describes the current specifier.
	flags            []byte
	width, precision int // precision is negative if there is none
}

func makePrintf(*kernel.CallSite) (kernel.Func, error) {
	var p printer
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			p.formatter = formatter{name: "printf", args: f.Args, row: i, rest: f.Args[0].BytesAt(i), scratch: p.scratch}
			return p.expand(f, dst, p.specifier)
		})
	}, nil
}

func (p *printer) has(flag byte) bool { return bytes.IndexByte(p.flags, flag) >= 0 }

// size reads a width or a precision.
func (p *printer) size() int {
	if !p.accept('*') {
		return p.number()
	}
	return int(max(-math.MaxInt32, min(p.integer(p.argument(p.position())), math.MaxInt32)))
}

// specifier reads what follows a percent sign.
func (p *printer) specifier() (value []byte, width int) {
	position := p.position()
	rest := bytes.TrimLeft(p.rest, "-+ #0,")
	p.flags, p.rest = p.rest[:len(p.rest)-len(rest)], rest
	p.width, p.precision = p.size(), -1
	if p.has('-') {
		p.width = min(p.width, -p.width)
	}
	if p.accept('.') {
		p.precision = p.size()
	}
	p.rest = bytes.TrimLeft(p.rest, "hlLjzt")
	if len(p.rest) == 0 || strings.IndexByte("sdiuxXobcfFeEgG", p.rest[0]) < 0 {
		p.fail(sqlstate.InvalidParameter, "a specifier must end with one of s, d, i, u, x, X, o, b, c, f, F, e, E, g and G; write %% for a percent sign")
		return nil, 0
	}
	verb, v := p.rest[0], p.argument(position)
	switch p.rest, p.scratch = p.rest[1:], p.scratch[:0]; {
	case verb == 's':
		return p.truncated(p.text(v)), p.width
	case p.precision > maxDigits || p.has('0') && p.width > maxDigits:
		p.fail(sqlstate.ProgramLimitExceeded, "a number cannot have more than "+strconv.Itoa(maxDigits)+" digits")
	case verb == 'c':
		p.writeCharacter(p.integer(v))
	case strings.IndexByte("fFeEgG", verb) >= 0:
		p.writeFloat(verb|0x20, p.float(v))
	default:
		p.writeInteger(verb|0x20, p.integer(v))
	}
	if verb < 'a' {
		p.scratch = kernel.AppendUpper(p.scratch[:0], p.scratch)
	}
	return p.scratch, p.width
}

func (p *printer) integer(v *columnar.Vector) int64 {
	switch v.Type.ID() {
	case arrow.INT64:
		return kernel.At[int64](v, p.row)
	case arrow.BOOL:
		return int64(kernel.At[byte](v, p.row))
	}
	p.mismatch()
	return 0
}

func (p *printer) mismatch() {
	p.fail(sqlstate.InvalidParameter, "value "+strconv.Itoa(p.last)+" has the wrong type for its specifier; use %d for integers, %f for other numbers and %s for text, or cast the value")
}

func (p *printer) float(v *columnar.Vector) float64 {
	if v.Type.ID() == arrow.FLOAT64 {
		return kernel.At[float64](v, p.row)
	}
	return float64(p.integer(v))
}

func (p *printer) text(v *columnar.Vector) []byte {
	switch v.Type.ID() {
	case arrow.STRING:
		return v.BytesAt(p.row)
	case arrow.BOOL:
		p.scratch = strconv.AppendBool(p.scratch, p.integer(v) != 0)
	default:
		p.scratch = strconv.AppendInt(p.scratch, p.integer(v), 10)
	}
	return p.scratch
}

// truncated keeps as many characters as the precision says.
func (p *printer) truncated(text []byte) []byte {
	if p.precision < 0 {
		return text
	}
	end := 0
	for n := 0; n < p.precision && end < len(text); n++ {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return text[:end]
}

func (p *printer) writeCharacter(code int64) {
	if code <= 0 || code > utf8.MaxRune || !utf8.ValidRune(rune(code)) {
		p.fail(sqlstate.InvalidParameter, "the value for %c is not the code of a character")
	}
	p.scratch = utf8.AppendRune(p.scratch, rune(code))
}

func (p *printer) writeSign(negative bool) {
	switch {
	case negative:
		p.scratch = append(p.scratch, '-')
	case p.has('+'):
		p.scratch = append(p.scratch, '+')
	case p.has(' '):
		p.scratch = append(p.scratch, ' ')
	}
}

func (p *printer) writeInteger(verb byte, n int64) {
	base, prefix := 10, ""
	switch verb {
	case 'x':
		base, prefix = 16, "0x"
	case 'o':
		base, prefix = 8, "0"
	case 'b':
		base, prefix = 2, "0b"
	case 'd', 'i':
		p.writeSign(n < 0)
		n = max(n, -n) // The least integer stays, and is right as an unsigned one.
	}
	if p.has('#') && n != 0 {
		p.scratch = append(p.scratch, prefix...)
	}
	start := len(p.scratch)
	p.scratch = strconv.AppendUint(p.scratch, uint64(n), base)
	if base == 10 {
		p.group(start)
	}
	if p.precision >= 0 {
		p.insertZeros(start, start+p.precision)
	} else if p.has('0') {
		p.insertZeros(start, p.width)
	}
}

func (p *printer) writeFloat(verb byte, x float64) {
	if p.has('#') {
		p.fail(sqlstate.FeatureNotSupported, "the flag # is supported only for integers")
	}
	if p.precision < 0 {
		p.precision = 6
	}
	p.writeSign(math.Signbit(x) && !math.IsNaN(x))
	switch start := len(p.scratch); {
	case math.IsNaN(x):
		p.scratch = append(p.scratch, "nan"...)
	case math.IsInf(x, 0):
		p.scratch = append(p.scratch, "inf"...)
	default:
		p.scratch = strconv.AppendFloat(p.scratch, math.Abs(x), verb, p.precision, 64)
		if p.group(start); p.has('0') {
			p.insertZeros(start, p.width)
		}
	}
}

// group separates the thousands of the digits from start on, if the flags say so.
func (p *printer) group(start int) {
	if !p.has(',') {
		return
	}
	end := len(p.scratch) - len(bytes.TrimLeft(p.scratch[start:], "0123456789"))
	for at := end - 3; at > start; at -= 3 {
		p.scratch = slices.Insert(p.scratch, at, ',')
	}
}

// insertZeros inserts zeros at start until the text has a length.
func (p *printer) insertZeros(start, length int) {
	for len(p.scratch) < length {
		p.scratch = slices.Insert(p.scratch, start, '0')
	}
}
