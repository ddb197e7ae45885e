package textrows

import "bytes"

// nonFinite has the numbers that Python writes although JSON lacks them.
var nonFinite = [][]byte{[]byte("NaN"), []byte("Infinity"), []byte("-Infinity")}

// QuoteNonFinite appends JSON text to dst, with quotes around each value NaN, Infinity and
// -Infinity. All else stays as it is, valid or not.
func QuoteNonFinite(dst, text []byte) []byte {
	copied, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString:
			if c == '\\' {
				i++
			}
		case c == 'N' || c == 'I' || c == '-':
			for _, word := range nonFinite {
				rest, found := bytes.CutPrefix(text[i:], word)
				if found && !bytes.HasPrefix(bytes.TrimLeft(rest, jsonSpace), []byte(":")) { // It is no key.
					dst = append(append(append(append(dst, text[copied:i]...), '"'), word...), '"')
					copied = i + len(word)
					i = copied - 1
					break
				}
			}
		}
	}
	return append(dst, text[copied:]...)
}
