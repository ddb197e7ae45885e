package regexfn

import "bytes"

// template is a replacement in which \1 to \9 and \& are parts of the match, and \\ is a backslash.
type template struct {
	pieces []piece // the first ones
	rest   []byte  // what follows them, which is parsed for each match
	zero   bool    // \0 is the whole match too
}

// piece is a literal text and a group behind it.
type piece struct {
	literal []byte
	group   int
}

const (
	noGroup = -1
	// maxPieces bounds the memory of a template.
	maxPieces = 32
)

// parse reads a replacement, to whose bytes the template then refers.
func (t *template) parse(replacement []byte, zero bool) {
	t.pieces, t.rest, t.zero = t.pieces[:0], replacement, zero
	for len(t.rest) > 0 && len(t.pieces) < maxPieces {
		var p piece
		p, t.rest = cutPiece(t.rest, zero)
		t.pieces = append(t.pieces, p)
	}
}

func cutPiece(with []byte, zero bool) (_ piece, rest []byte) {
	k := bytes.IndexByte(with, '\\')
	if k < 0 || k+1 == len(with) {
		return piece{with, noGroup}, nil
	}
	switch c, rest := with[k+1], with[k+2:]; {
	case c == '&':
		return piece{with[:k], 0}, rest
	case c >= '1' && c <= '9' || zero && c == '0':
		return piece{with[:k], int(c - '0')}, rest
	case c == '\\':
		return piece{with[:k+1], noGroup}, rest
	default:
		return piece{with[:k+2], noGroup}, rest
	}
}

// groupIn returns the text of the piece's group in a match.
func (p *piece) groupIn(text []byte, m []int) []byte {
	if at := 2 * p.group; at >= 0 && at+1 < len(m) && m[at] >= 0 {
		return text[m[at]:m[at+1]]
	}
	return nil
}

// size returns the length of the replacement of a match.
func (t *template) size(text []byte, m []int) (size int) {
	for i := range t.pieces {
		size += len(t.pieces[i].literal) + len(t.pieces[i].groupIn(text, m))
	}
	for rest := t.rest; len(rest) > 0; {
		var p piece
		p, rest = cutPiece(rest, t.zero)
		size += len(p.literal) + len(p.groupIn(text, m))
	}
	return size
}

// expand appends the replacement of a match.
func (t *template) expand(dst, text []byte, m []int) []byte {
	for i := range t.pieces {
		p := &t.pieces[i]
		if len(p.literal) > 0 {
			dst = append(dst, p.literal...)
		}
		if p.group != noGroup {
			dst = append(dst, p.groupIn(text, m)...)
		}
	}
	for rest := t.rest; len(rest) > 0; {
		var p piece
		p, rest = cutPiece(rest, t.zero)
		dst = append(append(dst, p.literal...), p.groupIn(text, m)...)
	}
	return dst
}
