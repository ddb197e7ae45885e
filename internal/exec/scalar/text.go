package scalar

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

// rowText computes row i of a text function from its arguments.
type rowText func(dst []byte, args []*columnar.Vector, i int) ([]byte, error)

func textKernel(fn rowText) func(*kernel.CallSite) (kernel.Func, error) {
	return plain(func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) { return fn(dst, f.Args, i) })
	})
}

func textForm(fn rowText, params ...kind) overload {
	return overload{params: params, result: returns(catalog.Text), make: textKernel(fn)}
}

// growingText is a rowText whose result can be much larger than its arguments, or
// take much longer than reading them. It asks the frame for room.
type growingText func(f *kernel.Frame, dst []byte, i int) ([]byte, error)

func growingKernel(fn growingText) func(*kernel.CallSite) (kernel.Func, error) {
	return plain(func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) { return fn(f, dst, i) })
	})
}

func growingForm(fn growingText, params ...kind) overload {
	return overload{params: params, result: returns(catalog.Text), make: growingKernel(fn)}
}

func intForm(fn func(args []*columnar.Vector, i int) int32, params ...kind) overload {
	return overload{params: params, result: returns(catalog.Integer), make: plain(func(f *kernel.Frame) error {
		out := kernel.FixedOut[int32](f)
		return f.Each(func(i int) error {
			out[i] = fn(f.Args, i)
			return nil
		})
	})}
}

func textFunctions() []*Function {
	byteLength := func(args []*columnar.Vector, i int) int32 { return int32(len(args[0].BytesAt(i))) }
	charLength := func(args []*columnar.Vector, i int) int32 { return int32(countRunes(args[0].BytesAt(i))) }
	fs := []*Function{
		{name: "||", infix: true, doc: "Concatenation; other types are cast to text.", overloads: []overload{
			growingForm(concatText, kText, kText), growingForm(concatText, kText, pPrintable), growingForm(concatText, pPrintable, kText),
			{params: []kind{kBytea, kBytea}, result: returns(catalog.Bytea), make: growingKernel(concatText)},
		}},
		{name: "concat", nonStrict: true, neverNull: true, doc: "Concatenates all arguments, skipping NULLs.", overloads: []overload{
			{params: []kind{pPrintable}, variadic: true, result: returns(catalog.Text), make: makeConcat}}},
		{name: "lower", total: true, doc: "Lower case.", overloads: []overload{textForm(mapCase(unicode.ToLower), kText)}},
		{name: "upper", total: true, doc: "Upper case.", overloads: []overload{textForm(mapCase(unicode.ToUpper), kText)}},
		{name: "length", aliases: []string{"char_length", "character_length"}, total: true, doc: "Number of characters; of bytes for bytea.",
			overloads: []overload{intForm(charLength, kText), intForm(byteLength, kBytea)}},
		{name: "octet_length", total: true, doc: "Number of bytes.", overloads: []overload{intForm(byteLength, kText), intForm(byteLength, kBytea)}},
		{name: "substring", aliases: []string{"substr"}, doc: "The substring from a 1-based position, with an optional length.", overloads: []overload{
			textForm(substringFrom, kText, kInt4), textForm(substringFor, kText, kInt4, kInt4)}},
		{name: "btrim", aliases: []string{"trim"}, total: true, doc: "Strips spaces, or the given characters, from both ends.", overloads: trimForms(true, true)},
		{name: "ltrim", total: true, doc: "Strips spaces, or the given characters, from the start.", overloads: trimForms(true, false)},
		{name: "rtrim", total: true, doc: "Strips spaces, or the given characters, from the end.", overloads: trimForms(false, true)},
		{name: "replace", doc: "Replaces every occurrence of the second argument by the third.", overloads: []overload{growingForm(replaceText, kText, kText, kText)}},
		{name: "position", total: true, doc: "Position of the first argument in the second, 0 if it does not occur.", overloads: []overload{
			intForm(func(a []*columnar.Vector, i int) int32 { return positionOf(a[1].BytesAt(i), a[0].BytesAt(i)) }, kText, kText)}},
		{name: "strpos", total: true, doc: "Position of the second argument in the first, 0 if it does not occur.", overloads: []overload{
			intForm(func(a []*columnar.Vector, i int) int32 { return positionOf(a[0].BytesAt(i), a[1].BytesAt(i)) }, kText, kText)}},
		{name: "left", total: true, doc: "The first n characters, or all but the last -n.", overloads: []overload{textForm(leftText, kText, kInt4)}},
		{name: "right", total: true, doc: "The last n characters, or all but the first -n.", overloads: []overload{textForm(rightText, kText, kInt4)}},
		{name: "lpad", doc: "Pads on the left to a length, with spaces or the given text. Truncates longer input.", overloads: padForms(true)},
		{name: "rpad", doc: "Pads on the right to a length, with spaces or the given text. Truncates longer input.", overloads: padForms(false)},
		{name: "reverse", total: true, doc: "The characters in reverse order.", overloads: []overload{textForm(reverseText, kText)}},
		{name: "repeat", doc: "Repeats the text n times.", overloads: []overload{growingForm(repeatText, kText, kInt4)}},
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

func mapCase(fn func(rune) rune) rowText {
	return func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		return kernel.AppendMapped(dst, args[0].BytesAt(i), fn), nil
	}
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
	ascii := 0
	for ascii < len(p) && ascii < n && p[ascii] < utf8.RuneSelf {
		ascii++
	}
	if ascii == n || ascii == len(p) {
		return ascii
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

func intArg(v *columnar.Vector, i int) int { return int(kernel.At[int32](v, i)) }

func substringFrom(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p := args[0].BytesAt(i)
	return append(dst, p[skipRunes(p, intArg(args[1], i)-1):]...), nil
}

func substringFor(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, from, count := args[0].BytesAt(i), intArg(args[1], i), intArg(args[2], i)
	if count < 0 {
		return dst, sqlstate.New(sqlstate.Code("22011"), "negative substring length not allowed")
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

func trimForms(left, right bool) []overload {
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
	return []overload{
		textForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
			return trim(dst, args[0].BytesAt(i), []byte{' '}), nil
		}, kText),
		textForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
			return trim(dst, args[0].BytesAt(i), args[1].BytesAt(i)), nil
		}, kText, kText),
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
		return dst, tooLong("replace")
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

func tooLong(name string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the text returned by %s exceeds %d bytes", name, mem.MaxText).
		WithHint("Compute a shorter value.")
}

func positionOf(p, sub []byte) int32 {
	k := bytes.Index(p, sub)
	if k < 0 {
		return 0
	}
	return int32(countRunes(p[:k])) + 1
}

func leftText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, n := args[0].BytesAt(i), intArg(args[1], i)
	if n < 0 {
		n += countRunes(p)
	}
	return append(dst, p[:skipRunes(p, n)]...), nil
}

func rightText(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	p, n := args[0].BytesAt(i), intArg(args[1], i)
	if n < 0 {
		return append(dst, p[skipRunes(p, -n):]...), nil
	}
	return append(dst, p[skipRunes(p, countRunes(p)-n):]...), nil
}

func padForms(left bool) []overload {
	form := func(fillAt int) growingText {
		return func(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
			args := f.Args
			fill := []byte{' '}
			if fillAt > 0 {
				fill = args[fillAt].BytesAt(i)
			}
			return pad(f, dst, args[0].BytesAt(i), intArg(args[1], i), fill, left)
		}
	}
	return []overload{growingForm(form(0), kText, kInt4), growingForm(form(2), kText, kInt4, kText)}
}

func pad(f *kernel.Frame, dst, p []byte, length int, fill []byte, left bool) ([]byte, error) {
	have := countRunes(p)
	if length <= have || len(fill) == 0 {
		return append(dst, p[:skipRunes(p, length)]...), nil
	}
	missing, width := length-have, countRunes(fill)
	if missing > mem.MaxText/len(fill) {
		return dst, tooLong("padding")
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
	p, n := f.Args[0].BytesAt(i), intArg(f.Args[1], i)
	if n <= 0 || len(p) == 0 {
		return dst, nil
	}
	if len(p) > mem.MaxText/n {
		return dst, tooLong("repeat")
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
