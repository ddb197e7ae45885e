package writer

import (
	"encoding/json/jsontext"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// jsonWriter writes one object per line. Numbers keep all their digits. Values that JSON
// has no form for are strings. Without Field.Document, so are JSON values, which keeps null apart from NULL.
type jsonWriter struct {
	text
	keys   [][]byte
	fields []Field
}

func (w *jsonWriter) Write(b *columnar.Batch) error {
	object, err := objectPrinter(w.keys, dense(b), w.fields)
	if err != nil {
		return err
	}
	return w.lines(b.Rows(), func(dst []byte, row int) []byte { return append(object(dst, row), '\n') })
}

// jsonKeys returns the quoted names of fields, each followed by a colon.
func jsonKeys(fields []arrow.Field) [][]byte {
	keys := make([][]byte, len(fields))
	for i, name := range uniqueNames(fields) {
		keys[i] = append(appendQuoted(nil, []byte(name)), ':')
	}
	return keys
}

// appendQuoted appends a JSON string. It escapes <, >, & and the Unicode line separators
// as encoding/json does, so that the text is safe in HTML.
func appendQuoted(dst, s []byte) []byte {
	start, html := len(dst), false
	dst, _ = jsontext.AppendQuote(dst, s) // only invalid UTF-8 fails, and text is valid
	for _, c := range s {
		html = html || c == '<' || c == '>' || c == '&' || c == 0xe2
	}
	if !html {
		return dst
	}
	const digits = "0123456789abcdef"
	end := len(dst)
	for i := start; i < end; i++ {
		switch c := dst[i]; {
		case c == '<' || c == '>' || c == '&':
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		case c == 0xe2 && dst[i+1] == 0x80 && dst[i+2]&^1 == 0xa8:
			dst = append(dst, '\\', 'u', '2', '0', '2', digits[dst[i+2]&15])
			i += 2
		default:
			dst = append(dst, c)
		}
	}
	return append(dst[:start], dst[end:]...)
}

func objectPrinter(keys [][]byte, cols []*columnar.Vector, fields []Field) (Printer, error) {
	members := make([]Printer, len(cols))
	for i, v := range cols {
		var err error
		members[i], err = jsonPrinter(v, fieldAt(fields, i))
		if err != nil {
			return nil, err
		}
	}
	return func(dst []byte, row int) []byte {
		dst = append(dst, '{')
		for i, member := range members {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = member(append(dst, keys[i]...), row)
		}
		return append(dst, '}')
	}, nil
}

// jsonPrinter returns a Printer that also prints NULL.
func jsonPrinter(v *columnar.Vector, own Field) (_ Printer, err error) {
	var print Printer
	switch {
	case own.Map:
		print, err = mapPrinter(v, fieldAt(own.Children, 0))
	case own.Document && coltype.IsJSON(v.Type):
		print, err = documentPrinter(v)
	case v.Type.ID() == arrow.STRUCT:
		if v, err = v.Flatten(); err == nil {
			print, err = objectPrinter(jsonKeys(v.Type.(*arrow.StructType).Fields()), v.Children, own.Children)
		}
	case v.Type.ID() == arrow.LIST:
		print, err = arrayPrinter(v, fieldAt(own.Children, 0))
	default:
		print, err = scalarPrinter(v)
	}
	return func(dst []byte, row int) []byte {
		if v.IsNull(row) {
			return append(dst, "null"...)
		}
		return print(dst, row)
	}, err
}

func arrayPrinter(v *columnar.Vector, ofElement Field) (Printer, error) {
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	element, err := jsonPrinter(v.Children[0], ofElement)
	return func(dst []byte, row int) []byte {
		dst = append(dst, '[')
		from, to := v.Elements(row)
		for i := from; i < to; i++ {
			if i > from {
				dst = append(dst, ',')
			}
			dst = element(dst, i)
		}
		return append(dst, ']')
	}, err
}

func scalarPrinter(v *columnar.Vector) (Printer, error) {
	print, err := NewPrinter(v)
	hasNaN := arrow.IsFloating(v.Type.ID()) || coltype.IsNumeric(v.Type)
	if v.Type.ID() == arrow.BOOL || IsNumber(v.Type) && !hasNaN {
		return print, err
	}
	var value []byte
	return func(dst []byte, row int) []byte {
		if value = print(value[:0], row); hasNaN && isFinite(value) {
			return append(dst, value...)
		}
		return appendQuoted(dst, value)
	}, err
}
