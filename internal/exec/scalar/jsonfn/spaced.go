package jsonfn

import "skein/internal/base/compat"

// Spaced is the function that writes a compact document with a space after each comma and colon.
const Spaced = "json_spaced"

func init() {
	lowered(Spaced, "A compact document with a space after each comma and colon.", form(json, writes(spaced), json)).Gate = compat.NestedFileTypes
}

func spaced(c *call, dst []byte, i int) ([]byte, error) {
	document := c.bytes(0, i)
	dst, err := c.Grow(dst, 2*len(document))
	if err != nil {
		return dst, err
	}
	inString, escaped := false, false
	for _, b := range document {
		if dst = append(dst, b); !inString && (b == ',' || b == ':') {
			dst = append(dst, ' ')
		}
		inString = inString != (b == '"' && !escaped)
		escaped = b == '\\' && !escaped
	}
	return dst, nil
}
