package parse

import (
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
)

// maxTypeNames bounds the type names that a constantReader remembers.
const maxTypeNames = 1024

// constantReader builds the trees of the elements that drivers and dumps write, many times faster than the grammar.
// Those are numbers, strings, NULL, TRUE, FALSE, DEFAULT, arrays of them, and their casts with ::.
// Its methods return nil for any other text, which the grammar must then read.
type constantReader struct {
	text  string
	lexer sqllex.Lexer
	next  sqllex.Token
	// types has the tree of each type name, by its text. Its locations are those of the first use.
	types map[string]*pgquery.TypeName
}

func newConstantReader(text string) *constantReader {
	return &constantReader{text: text, types: map[string]*pgquery.TypeName{}}
}

func (r *constantReader) take() sqllex.Token {
	t := r.next
	r.next = r.lexer.Next()
	return t
}

// skip takes the next token if it is a sign.
func (r *constantReader) skip(sign string) bool {
	found := r.next.Text == sign
	if found {
		r.take()
	}
	return found
}

// list returns the elements of a piece.
func (r *constantReader) list(piece span, kind listKind) []*pgquery.Node {
	r.lexer = sqllex.NewAt(r.text[:piece.to], piece.from)
	r.take()
	if kind == rowList {
		return r.elements(r.row, "")
	}
	return r.elements(r.value, "")
}

// elements reads one or more elements, and the sign that ends them. That is "" for the end of the piece.
func (r *constantReader) elements(element func() *pgquery.Node, end string) []*pgquery.Node {
	list := make([]*pgquery.Node, 0, 4)
	for {
		n := element()
		if n == nil {
			return nil
		}
		list = append(list, n)
		if r.skip(end) {
			return list
		}
		if !r.skip(",") {
			return nil
		}
	}
}

func (r *constantReader) row() *pgquery.Node {
	if !r.skip("(") {
		return nil
	}
	values := r.elements(r.value, ")")
	if values == nil {
		return nil
	}
	return pgquery.MakeListNode(values)
}

// value reads a constant with its casts.
func (r *constantReader) value() *pgquery.Node {
	first := r.take()
	location := int32(inRun + first.Start)
	if first.Text == "-" && r.next.Kind == sqllex.Number { // A cast would apply before the sign, so none may follow.
		return number("-"+r.take().Text, location)
	}
	n := r.operand(first, location)
	for n != nil && r.next.Text == ":" {
		n = r.cast(n)
	}
	return n
}

func (r *constantReader) operand(t sqllex.Token, location int32) *pgquery.Node {
	switch {
	case t.Kind == sqllex.Number:
		return number(t.Text, location)
	case t.Kind == sqllex.String:
		value, err := stringValue(t.Text)
		if err != nil {
			return nil
		}
		return pgquery.MakeAConstStrNode(value, location)
	case isWord(t.Text, "null"):
		return constantNode(&pgquery.A_Const{Isnull: true, Location: location})
	case isWord(t.Text, "true"), isWord(t.Text, "false"):
		value := &pgquery.A_Const_Boolval{Boolval: &pgquery.Boolean{Boolval: isWord(t.Text, "true")}}
		return constantNode(&pgquery.A_Const{Val: value, Location: location})
	case isWord(t.Text, "default"):
		return &pgquery.Node{Node: &pgquery.Node_SetToDefault{SetToDefault: &pgquery.SetToDefault{Location: location}}}
	case isWord(t.Text, "array") && r.skip("["):
		if elements := r.elements(r.value, "]"); elements != nil {
			return &pgquery.Node{Node: &pgquery.Node_AArrayExpr{AArrayExpr: &pgquery.A_ArrayExpr{Elements: elements, Location: location}}}
		}
	}
	return nil
}

func constantNode(c *pgquery.A_Const) *pgquery.Node {
	return &pgquery.Node{Node: &pgquery.Node_AConst{AConst: c}}
}

// number returns the node of a decimal number. As in the grammar, it is an integer if its digits fit 31 bits.
func number(text string, location int32) *pgquery.Node {
	unsigned := strings.TrimPrefix(text, "-")
	rest := withoutDigits(unsigned)
	if rest == "" && len(unsigned) <= 10 {
		if _, err := strconv.ParseInt(unsigned, 10, 32); err == nil {
			value, _ := strconv.ParseInt(text, 10, 32) // Its magnitude fits.
			return pgquery.MakeAConstIntNode(value, location)
		}
	}
	if fraction, found := strings.CutPrefix(rest, "."); found {
		rest = withoutDigits(fraction)
	}
	isDecimal := rest == "" || isExponent(rest)
	if !isDecimal || len(unsigned) > 10 && unsigned[0] == '0' && withoutDigits(unsigned) == "" {
		return nil
	}
	return constantNode(&pgquery.A_Const{Val: &pgquery.A_Const_Fval{Fval: &pgquery.Float{Fval: text}}, Location: location})
}

func withoutDigits(text string) string {
	for text != "" && '0' <= text[0] && text[0] <= '9' {
		text = text[1:]
	}
	return text
}

func isExponent(text string) bool {
	if text[0] != 'e' && text[0] != 'E' {
		return false
	}
	digits := text[1:]
	if strings.HasPrefix(digits, "+") || strings.HasPrefix(digits, "-") {
		digits = digits[1:]
	}
	return digits != "" && withoutDigits(digits) == ""
}

// cast reads :: and a type name.
func (r *constantReader) cast(operand *pgquery.Node) *pgquery.Node {
	from := r.take().Start
	if r.next.Start != from+1 || !r.skip(":") {
		return nil
	}
	to := from
	for depth := 0; r.next.Kind != sqllex.EOF; to = r.take().End() {
		sign := r.next.Text
		closes := sign == ")" || sign == "]"
		if depth == 0 && (closes || sign == "," || sign == ":") {
			break
		}
		if closes {
			depth--
		} else if sign == "(" || sign == "[" {
			depth++
		}
	}
	name := r.typeName(from, to)
	if name == nil {
		return nil
	}
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: operand, TypeName: name, Location: int32(inRun + from)}}}
}

// typeName returns the type of the cast between two offsets. The grammar reads each spelling once.
func (r *constantReader) typeName(from, to int) *pgquery.TypeName {
	name, known := r.types[r.text[from:to]]
	if known || len(r.types) == maxTypeNames || to-from > maxKeptString {
		return name
	}
	k := &skeleton{text: r.text}
	k.omit(0, from, "VALUES (NULL")
	k.omit(to, len(r.text), ")")
	if statements, err := k.parse(options{}); err == nil {
		alone := statements[0]
		cast := alone.Tree.GetSelectStmt().ValuesLists[0].GetList().Items[0].GetTypeCast()
		if cast.GetArg().GetAConst() != nil && alone.WithWrittenNames() == alone {
			alone.locateInText()
			name = cast.TypeName
		}
	}
	r.types[r.text[from:to]] = name
	return name
}
