package writer

import (
	"skein/columnar"
	"skein/sqlstate"
)

var errNullKey = sqlstate.New(sqlstate.NotNullViolation, "a map has an entry or a key that is NULL")

// mapPrinter prints the entries of a map as the members of an object.
func mapPrinter(v *columnar.Vector, ofEntry Field) (Printer, error) {
	v, err := expanded(v)
	if err != nil {
		return nil, err
	}
	entries := v.Children[0]
	keys := entries.Children[0]
	for row := range v.Len {
		for i, end := v.Elements(row); i < end && !v.IsNull(row); i++ {
			if entries.IsNull(i) || keys.IsNull(i) {
				return nil, errNullKey
			}
		}
	}
	key, err := NewPrinter(keys)
	if err != nil {
		return nil, err
	}
	value, err := jsonPrinter(entries.Children[1], fieldAt(ofEntry.Children, 1))
	var name []byte
	return func(dst []byte, row int) []byte {
		dst = append(dst, '{')
		from, to := v.Elements(row)
		for i := from; i < to; i++ {
			if i > from {
				dst = append(dst, ',')
			}
			name = key(name[:0], i)
			dst = value(append(appendQuoted(dst, name), ':'), i)
		}
		return append(dst, '}')
	}, err
}

// documentPrinter prints values of a JSON type without their white space, which may include line ends.
func documentPrinter(v *columnar.Vector) (Printer, error) {
	v, err := v.Flatten()
	return func(dst []byte, row int) []byte {
		inString, escaped := false, false
		for _, b := range v.BytesAt(row) {
			if inString || b > ' ' {
				dst = append(dst, b)
			}
			inString = inString != (b == '"' && !escaped)
			escaped = b == '\\' && !escaped
		}
		return dst
	}, err
}
