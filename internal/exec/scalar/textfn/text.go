package textfn

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
)

func init() { scalar.Register(textFunctions()...) }

func textFunctions() []*scalar.Function {
	byteLength := func(of scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{of}, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(byteLengths)}
	}
	charLength := scalar.Overload{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(charLengths)}
	fs := []*scalar.Function{
		{Name: "||", Infix: true, Properties: scalar.PropagatesNulls | scalar.NeverFails,
			Doc: "Concatenation; other types are cast to text.", Overloads: []scalar.Overload{
				scalar.GrowingForm(concatText, scalar.Text, scalar.Text), scalar.GrowingForm(concatText, scalar.Text, scalar.Printable), scalar.GrowingForm(concatText, scalar.Printable, scalar.Text),
				{Params: []scalar.Kind{scalar.Bytea, scalar.Bytea}, Result: scalar.Returns(catalog.Bytea), Make: scalar.GrowingKernel(concatText)},
			}},
		{Name: "concat", NonStrict: true, NeverNull: true, Properties: scalar.NeverFails,
			Doc: "Concatenates all arguments, skipping NULLs.", Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.Printable}, Variadic: true, Result: scalar.Returns(catalog.Text), Make: makeConcat}}},
		{Name: "lower", Aliases: []string{"lcase"}, Total: true, Properties: scalar.PropagatesNulls | scalar.NeverFails,
			Doc: "Lower case.", Overloads: []scalar.Overload{scalar.SameLengthForm(mapCase(kernel.AppendLower))}},
		{Name: "upper", Aliases: []string{"ucase"}, Total: true, Properties: scalar.PropagatesNulls | scalar.NeverFails,
			Doc: "Upper case.", Overloads: []scalar.Overload{scalar.SameLengthForm(mapCase(kernel.AppendUpper))}},
		{Name: "length", Aliases: []string{"char_length", "character_length", "len"}, Total: true, Properties: scalar.PropagatesNulls | scalar.UnaryNeverFails,
			Doc:       "Number of characters; of bytes for bytea.",
			Overloads: []scalar.Overload{charLength, byteLength(scalar.Bytea)}},
		{Name: "octet_length", Aliases: []string{"strlen"}, Total: true, Properties: scalar.NeverFails,
			Doc: "Number of bytes.", Overloads: []scalar.Overload{byteLength(scalar.Text), byteLength(scalar.Bytea)}},
		{Name: "substring", Aliases: []string{"substr"}, Properties: scalar.PropagatesNulls | scalar.FirstArgumentNeverFails,
			Doc: "The substring from a 1-based position, with an optional length.", Overloads: []scalar.Overload{
				scalar.TextForm(substringFrom, scalar.Text, scalar.Int4), scalar.TextForm(substringFor, scalar.Text, scalar.Int4, scalar.Int4)}},
		{Name: "btrim", Aliases: []string{"trim"}, Total: true, Properties: scalar.NeverFails,
			Doc: "Strips spaces, or the given characters, from both ends.", Overloads: trimForms(true, true)},
		{Name: "ltrim", Total: true, Properties: scalar.NeverFails,
			Doc: "Strips spaces, or the given characters, from the start.", Overloads: trimForms(true, false)},
		{Name: "rtrim", Total: true, Properties: scalar.NeverFails,
			Doc: "Strips spaces, or the given characters, from the end.", Overloads: trimForms(false, true)},
		{Name: "replace", Properties: scalar.NeverFails,
			Doc: "Replaces every occurrence of the second argument by the third.", Overloads: []scalar.Overload{scalar.GrowingForm(replaceText, scalar.Text, scalar.Text, scalar.Text)}},
		{Name: "position", Total: true, Properties: scalar.NeverFails,
			Doc: "Position of the first argument in the second, 0 if it does not occur.", Overloads: []scalar.Overload{
				scalar.IntForm(func(a []*columnar.Vector, i int) int32 { return positionOf(a[1].BytesAt(i), a[0].BytesAt(i)) }, scalar.Text, scalar.Text)}},
		{Name: "strpos", Aliases: []string{"instr"}, Total: true, Properties: scalar.NeverFails,
			Doc: "Position of the second argument in the first, 0 if it does not occur.", Overloads: []scalar.Overload{
				scalar.IntForm(func(a []*columnar.Vector, i int) int32 { return positionOf(a[0].BytesAt(i), a[1].BytesAt(i)) }, scalar.Text, scalar.Text)}},
		{Name: "left", Total: true, Properties: scalar.NeverFails,
			Doc: "The first n characters, or all but the last -n.", Overloads: []scalar.Overload{scalar.TextForm(leftText, scalar.Text, scalar.Int4)}},
		{Name: "right", Total: true, Properties: scalar.NeverFails,
			Doc: "The last n characters, or all but the first -n.", Overloads: []scalar.Overload{scalar.TextForm(rightText, scalar.Text, scalar.Int4)}},
		{Name: "lpad", Doc: "Pads on the left to a length, with spaces or the given text. Truncates longer input.", Overloads: padForms(true)},
		{Name: "rpad", Doc: "Pads on the right to a length, with spaces or the given text. Truncates longer input.", Overloads: padForms(false)},
		{Name: "reverse", Total: true, Properties: scalar.NeverFails,
			Doc: "The characters in reverse order.", Overloads: []scalar.Overload{scalar.SameLengthForm(reverseText)}},
		{Name: "repeat", Doc: "Repeats the text n times.", Overloads: []scalar.Overload{scalar.GrowingForm(repeatText, scalar.Text, scalar.Int4)}},
	}
	return fs
}

func concatText(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	a, b := f.Args[0].BytesAt(i), f.Args[1].BytesAt(i)
	dst, err := f.Grow(dst, len(a)+len(b))
	if err != nil {
		return dst, err
	}
	return append(append(dst, a...), b...), nil
}

func makeConcat(*kernel.CallSite) (kernel.Func, error) {
	return func(f *kernel.Frame) error {
		f.Out.Valid = nil
		return f.Text(func(dst []byte, i int) ([]byte, error) { return appendJoined(f, dst, f.Args, nil, i) })
	}, nil
}

// appendJoined appends the values in row i that are not NULL, with a separator between.
func appendJoined(f *kernel.Frame, dst []byte, values []*columnar.Vector, separator []byte, i int) ([]byte, error) {
	size := 0
	for _, v := range values {
		if v.Type.ID() != arrow.NULL && !v.IsNull(i) {
			size += len(separator) + len(v.BytesAt(i))
		}
	}
	dst, err := f.Grow(dst, max(0, size-len(separator)))
	if err != nil {
		return dst, err
	}
	var between []byte
	for _, v := range values {
		if v.Type.ID() != arrow.NULL && !v.IsNull(i) {
			dst, between = append(append(dst, between...), v.BytesAt(i)...), separator
		}
	}
	return dst, nil
}

func mapCase(change func(dst, p []byte) []byte) scalar.RowText {
	return func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		return change(dst, args[0].BytesAt(i)), nil
	}
}

func byteLengths(f *kernel.Frame) error {
	v, out := f.Args[0], kernel.FixedOut[int32](f)
	if v.Const || v.Dict != nil {
		for _, row := range f.Rows() {
			out[row] = int32(len(v.BytesAt(int(row))))
		}
		return nil
	}
	ends := v.Offsets[1:][:len(out)]
	for i, start := range v.Offsets[:len(out)] {
		out[i] = ends[i] - start
	}
	return nil
}

// charLengths takes the lengths of ASCII strings from their offsets.
func charLengths(f *kernel.Frame) error {
	v, out := f.Args[0], kernel.FixedOut[int32](f)
	if v.Const || v.Dict != nil || f.Sel != nil && 3*len(f.Sel) < f.N {
		for _, row := range f.Rows() {
			out[row] = int32(countRunes(v.BytesAt(int(row))))
		}
		return nil
	}
	ends := v.Offsets[1:][:len(out)]
	for i, start := range v.Offsets[:len(out)] {
		out[i] = ends[i] - start
	}
	data, at := v.Data[:v.Offsets[f.N]], int(v.Offsets[0])
	for row := 0; ; at = int(ends[row]) {
		if at += asciiPrefix(data[at:]); at == len(data) {
			return nil
		}
		for int(ends[row]) <= at {
			row++
		}
		out[row] = int32(at) - v.Offsets[row] + int32(countRunes(data[at:ends[row]]))
	}
}

// asciiPrefix returns the number of bytes before the first that is not ASCII.
func asciiPrefix(p []byte) int {
	const high = 0x8080808080808080
	rest, le := p, binary.LittleEndian
	for len(rest) >= 32 && (le.Uint64(rest)|le.Uint64(rest[8:])|le.Uint64(rest[16:])|le.Uint64(rest[24:]))&high == 0 {
		rest = rest[32:]
	}
	for ; len(rest) >= 8; rest = rest[8:] {
		if w := le.Uint64(rest) & high; w != 0 {
			return len(p) - len(rest) + bits.TrailingZeros64(w)/8
		}
	}
	for len(rest) > 0 && rest[0] < utf8.RuneSelf {
		rest = rest[1:]
	}
	return len(p) - len(rest)
}

// countRunes counts characters: the bytes that do not continue one.
func countRunes(p []byte) int {
	n := 0
	for ; len(p) >= 8; p = p[8:] {
		w := binary.LittleEndian.Uint64(p)
		n += 8 - bits.OnesCount64(w&^(w<<1)&0x8080808080808080)
	}
	for _, c := range p {
		n += kernel.BoolToInt(c&0xC0 != 0x80)
	}
	return n
}

// skipRunes is the byte position of the n-th character, len(p) past the end.
func skipRunes(p []byte, n int) int {
	if n <= 0 {
		return 0
	}
	if head := p[:min(n, len(p))]; asciiPrefix(head) == len(head) {
		return len(head)
	}
	for i, c := range p {
		if c&0xC0 != 0x80 {
			if n == 0 {
				return i
			}
			n--
		}
	}
	return len(p)
}

func substringFrom(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p := args[0].BytesAt(i)
	return append(dst, p[skipRunes(p, scalar.IntArg(args[1], i)-1):]...), nil
}

func substringFor(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, from, count := args[0].BytesAt(i), scalar.IntArg(args[1], i), scalar.IntArg(args[2], i)
	if count < 0 {
		return dst, negativeLength()
	}
	end := from + count // exclusive; cannot overflow an int of 64 bits
	p = p[:skipRunes(p, end-1)]
	return append(dst, p[skipRunes(p, from-1):]...), nil
}

// trimLarge takes linear time. Package bytes searches the set for each character.
func trimLarge(p, set []byte, left, right bool) []byte {
	members := map[rune]bool{}
	for _, r := range string(set) {
		members[r] = true
	}
	member := func(r rune) bool { return members[r] }
	if left {
		p = bytes.TrimLeftFunc(p, member)
	}
	if right {
		p = bytes.TrimRightFunc(p, member)
	}
	return p
}

func trimForms(left, right bool) []scalar.Overload {
	trim := func(dst, p, set []byte) []byte {
		if len(set) > 64 && len(p) > 1024 {
			return append(dst, trimLarge(p, set, left, right)...)
		}
		cut := string(set)
		if left {
			p = bytes.TrimLeft(p, cut)
		}
		if right {
			p = bytes.TrimRight(p, cut)
		}
		return append(dst, p...)
	}
	return []scalar.Overload{
		scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
			return trim(dst, args[0].BytesAt(i), []byte{' '}), nil
		}, scalar.Text),
		scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
			return trim(dst, args[0].BytesAt(i), args[1].BytesAt(i)), nil
		}, scalar.Text, scalar.Text),
	}
}

func replaceText(f *kernel.Frame, dst []byte, i int) (_ []byte, err error) {
	p, old, with := f.Args[0].BytesAt(i), f.Args[1].BytesAt(i), f.Args[2].BytesAt(i)
	if len(old) == 0 {
		return append(dst, p...), nil
	}
	added := 0
	if len(with) > len(old) {
		added = bytes.Count(p, old) * (len(with) - len(old))
	}
	if added > mem.MaxText {
		return dst, scalar.TooLong("replace")
	}
	if dst, err = f.Grow(dst, len(p)+added); err != nil {
		return dst, err
	}
	for {
		k := bytes.Index(p, old)
		if k < 0 {
			return append(dst, p...), nil
		}
		dst = append(append(dst, p[:k]...), with...)
		p = p[k+len(old):]
	}
}

func positionOf(p, sub []byte) int32 {
	k := bytes.Index(p, sub)
	if k < 0 {
		return 0
	}
	return int32(countRunes(p[:k])) + 1
}

func leftText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, n := args[0].BytesAt(i), scalar.IntArg(args[1], i)
	if n < 0 {
		n += countRunes(p)
	}
	return append(dst, p[:skipRunes(p, n)]...), nil
}

func rightText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, n := args[0].BytesAt(i), scalar.IntArg(args[1], i)
	if n < 0 {
		return append(dst, p[skipRunes(p, -n):]...), nil
	}
	return append(dst, p[skipRunes(p, countRunes(p)-n):]...), nil
}

func padForms(left bool) []scalar.Overload {
	form := func(fillAt int) scalar.GrowingText {
		return func(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
			args := f.Args
			fill := []byte{' '}
			if fillAt > 0 {
				fill = args[fillAt].BytesAt(i)
			}
			return pad(f, dst, args[0].BytesAt(i), scalar.IntArg(args[1], i), fill, left)
		}
	}
	return []scalar.Overload{scalar.GrowingForm(form(0), scalar.Text, scalar.Int4), scalar.GrowingForm(form(2), scalar.Text, scalar.Int4, scalar.Text)}
}

func pad(f *kernel.Frame, dst, p []byte, length int, fill []byte, left bool) ([]byte, error) {
	have := countRunes(p)
	if length <= have || len(fill) == 0 {
		return append(dst, p[:skipRunes(p, length)]...), nil
	}
	missing, width := length-have, countRunes(fill)
	if missing > mem.MaxText/len(fill) {
		return dst, scalar.TooLong("padding")
	}
	times := 0
	if width > 0 {
		times, missing = missing/width, missing%width
	}
	rest := fill[:skipRunes(fill, missing)]
	dst, err := f.Grow(dst, len(p)+times*len(fill)+len(rest))
	if err != nil {
		return dst, err
	}
	if !left {
		dst = append(dst, p...)
	}
	dst = append(appendRepeated(dst, fill, times), rest...)
	if left {
		dst = append(dst, p...)
	}
	return dst, nil
}

func reverseText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p := args[0].BytesAt(i)
	for len(p) > 0 {
		_, n := utf8.DecodeLastRune(p)
		dst = append(dst, p[len(p)-n:]...)
		p = p[:len(p)-n]
	}
	return dst, nil
}

func repeatText(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	p, n := f.Args[0].BytesAt(i), scalar.IntArg(f.Args[1], i)
	if n <= 0 || len(p) == 0 {
		return dst, nil
	}
	if len(p) > mem.MaxText/n {
		return dst, scalar.TooLong("repeat")
	}
	dst, err := f.Grow(dst, n*len(p))
	if err != nil {
		return dst, err
	}
	return appendRepeated(dst, p, n), nil
}

// appendRepeated appends n copies of p, doubling what it has written.
func appendRepeated(dst, p []byte, n int) []byte {
	if n == 0 {
		return dst
	}
	start, end := len(dst), len(dst)+n*len(p)
	for dst = append(dst, p...); len(dst) < end; {
		dst = append(dst, dst[start:start+min(len(dst)-start, end-len(dst))]...)
	}
	return dst
}
