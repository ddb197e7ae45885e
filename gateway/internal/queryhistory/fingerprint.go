package queryhistory

import (
	"slices"
	"strconv"
	"strings"

	"skein/internal/base/sqllex"
)

// maxTokens bounds a shape. Statements that differ only beyond it have one fingerprint.
const maxTokens = 8192

// token is an element of a shape.
type token struct {
	text     string // "" for a constant
	word     bool
	spaced   bool  // White space or a comment precedes it.
	repeated bool  // It ends the first element of a collapsed list.
	row      bool  // It is a bracket of a row, in VALUES or after IN.
	open     int32 // For an opening bracket, the index of the enclosing bracket, or -1. For a closing bracket, that of its opening one.
}

func (t *token) same(other token) bool {
	return t.text == other.text || t.word && strings.EqualFold(t.text, other.text)
}

// shape is a statement without its constants, comments and repeated list elements.
type shape []token

// endsWith reports whether a shape's last tokens are the given keywords or signs. "" is a constant.
func (s shape) endsWith(texts ...string) bool {
	if len(s) < len(texts) {
		return false
	}
	for i, text := range texts {
		if t := &s[len(s)-len(texts)+i]; len(t.text) != len(text) || !strings.EqualFold(t.text, text) {
			return false
		}
	}
	return true
}

// expectsValue reports whether an operator, a comma or an opening bracket ends the shape.
func (s shape) expectsValue() bool {
	return len(s) > 0 && s[len(s)-1].text != "" && strings.IndexByte("(,[=<>+-*/%|", s[len(s)-1].text[0]) >= 0
}

// shapeOf appends the shape of a text to s, which must be empty. The text need not be valid SQL.
func shapeOf(s shape, text string) shape {
	const none = -2
	lexer, end := sqllex.New(text), 0
	open, ordinalsIn := int32(-1), int32(none) // the innermost bracket, and that of an ORDER BY or GROUP BY
	for t := lexer.Next(); t.Kind != sqllex.EOF && len(s) < maxTokens; t = lexer.Next() {
		next := token{text: t.Text, word: t.Kind == sqllex.Word, spaced: t.Start > end}
		end = t.End()
		is := func(word string) bool { return len(t.Text) == len(word) && strings.EqualFold(t.Text, word) }
		switch {
		case t.Kind == sqllex.Number && ordinalsIn == open && (s.endsWith("by") || s.endsWith(",")): // a column
		case t.Kind == sqllex.Number, t.Kind == sqllex.String, t.Kind == sqllex.Parameter,
			(is("?") || is("null") || is("true") || is("false")) && s.expectsValue():
			s = s.addConstant(next.spaced)
			continue
		case is("by") && (s.endsWith("order") || s.endsWith("group")):
			ordinalsIn = open
		case is("select"), is("returning"):
			ordinalsIn = none
		case t.Text == ";":
			continue
		case t.Text == "(", t.Text == "[":
			next.row = s.endsWith("values") || s.endsWith("in", "(") || s.endsWith(")", ",") && s[len(s)-2].row
			next.open, open = open, int32(len(s))
		case (t.Text == ")" || t.Text == "]") && open >= 0:
			next.open, next.row, open = open, s[open].row, s[open].open
			s = append(s, next).collapseRow()
			continue
		}
		s = append(s, next)
	}
	return s
}

// addConstant appends a constant. It absorbs a preceding minus sign, and collapses lists of constants.
func (s shape) addConstant(spaced bool) shape {
	if last := len(s) - 1; last >= 0 && s[last].text == "-" && s[:last].expectsValue() {
		s, spaced = s[:last], s[last].spaced
	} else if last >= 0 && len(s[last].text) > 1 && strings.HasSuffix(s[last].text, "-") { // as in a=-1
		s[last].text = strings.TrimSuffix(s[last].text, "-")
	}
	if s.endsWith("in", "(", "", ",") || s.endsWith("array", "[", "", ",") || s.endsWith("in", "[", "", ",") || s.endsWith("any", "(", "[", "", ",") {
		s[len(s)-2].repeated = true
		return s[:len(s)-1]
	}
	return append(s, token{spaced: spaced})
}

// collapseRow removes the row that ends the shape if it is like the one before it.
func (s shape) collapseRow() shape {
	from := int(s[len(s)-1].open)
	if !s[from].row || !s[:from].endsWith(")", ",") ||
		!slices.EqualFunc(s[s[from-2].open:from-1], s[from:], func(a, b token) bool { return a.same(b) }) {
		return s
	}
	s[from-2].repeated = true
	return s[:from-1]
}

// fingerprint is FNV-1a over the tokens, with words in lower case. It is stored, so it must not
// change. It is never 0.
func (s shape) fingerprint() int64 {
	const offset, prime = 14695981039346656037, 1099511628211
	h := uint64(offset)
	for i := range s {
		for _, c := range []byte(s[i].text) {
			if s[i].word && 'A' <= c && c <= 'Z' {
				c += 'a' - 'A'
			}
			h = (h ^ uint64(c)) * prime
		}
		h = (h ^ 0xff) * prime
	}
	return int64(max(h, otherWritesID+1))
}

// format writes the constants as $1, $2 and so on. It stops after limit bytes.
func (s shape) format(limit int) string {
	var out []byte
	constants := int64(0)
	for i := 0; i < len(s) && len(out) <= limit; i++ {
		if s[i].spaced && i > 0 {
			out = append(out, ' ')
		}
		if out = append(out, s[i].text[:min(len(s[i].text), limit+1)]...); s[i].text == "" {
			constants++
			out = strconv.AppendInt(append(out, '$'), constants, 10)
		}
		if s[i].repeated {
			out = append(out, " /*, ... */"...)
		}
	}
	return Clip(string(out), limit)
}
