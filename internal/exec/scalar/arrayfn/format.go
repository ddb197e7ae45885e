package arrayfn

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

const spaces = " \t\n\r\v\f"

var booleanLetters, nullWord = []byte("ft"), []byte("NULL")

// printed returns a leaf or field of a value that has its PrintedType.
func printed(v *columnar.Vector, row int) []byte {
	if v.Type.ID() == arrow.BOOL {
		return booleanLetters[kernel.At[byte](v, row):][:1]
	}
	return v.BytesAt(row)
}

// format prints arrays or rows that have their PrintedType.
func format(f *kernel.Frame) error {
	v, write := f.Args[0], appendArray
	if v.Type.ID() == arrow.STRUCT {
		write = appendRow
	}
	return f.Text(func(dst []byte, i int) (_ []byte, err error) {
		if vec.CopiedBytes(v, i, i+1) > longValue {
			dst, err = f.Grow(dst, printedSize(v, i))
		}
		if err != nil {
			return dst, err
		}
		return write(dst, v, i), nil
	})
}

// longValue is the size from which a value is measured before it is printed.
const longValue = 16 << 10

// printedSize returns about the length of a value's text.
func printedSize(v *columnar.Vector, row int) int {
	size := len("{}")
	switch {
	case v.IsNull(row):
		return len(nullWord)
	case v.Type.ID() == arrow.LIST:
		for at, to := v.Elements(row); at < to; at++ {
			size += len(",") + printedSize(v.Children[0], at)
		}
	case v.Type.ID() == arrow.STRUCT:
		for _, child := range v.Children {
			size += len(",") + printedSize(child, row&kernel.RowMask(v))
		}
	default:
		item := printed(v, row)
		if size = len(item); size == 0 || bytes.ContainsAny(item, `{}(),"\`+spaces) {
			size += len(`""`) + bytes.Count(item, []byte(`"`)) + bytes.Count(item, []byte(`\`))
		}
	}
	return size
}

func appendArray(dst []byte, v *columnar.Vector, row int) []byte {
	if v.IsNull(row) {
		return append(dst, nullWord...)
	}
	if v.Type.ID() != arrow.LIST {
		item := printed(v, row)
		if len(item) == 0 || bytes.ContainsAny(item, `{},"\`+spaces) || bytes.EqualFold(item, nullWord) {
			return appendQuoted(dst, item, '\\')
		}
		return append(dst, item...)
	}
	dst = append(dst, '{')
	from, to := v.Elements(row)
	for at := from; at < to; at++ {
		if at > from {
			dst = append(dst, ',')
		}
		dst = appendArray(dst, v.Children[0], at)
	}
	return append(dst, '}')
}

func appendRow(dst []byte, v *columnar.Vector, row int) []byte {
	dst, row = append(dst, '('), row&kernel.RowMask(v)
	for k, child := range v.Children {
		if k > 0 {
			dst = append(dst, ',')
		}
		if child.IsNull(row) {
			continue
		}
		if item := printed(child, row); len(item) == 0 || bytes.ContainsAny(item, `(),"\`+spaces) {
			dst = appendQuoted(dst, item, '"')
		} else {
			dst = append(dst, item...)
		}
	}
	return append(dst, ')')
}

// appendQuoted writes item in double quotes, with escape before each quote inside.
func appendQuoted(dst, item []byte, escape byte) []byte {
	dst = append(dst, '"')
	for _, c := range item {
		switch c {
		case '"':
			dst = append(dst, escape)
		case '\\':
			dst = append(dst, c)
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
