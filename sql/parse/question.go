package parse

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// precedeValues are the words that a placeholder may follow: keywords, and type names as
// in DATE ?.
var precedeValues = strings.Fields(`
	all and asymmetric between both by case default distinct else escape first for from groups having ilike in
	leading like limit next not offset on operator or password placing qualify range returning rows schema select
	similar symmetric then to trailing using variadic when where zone

	bigint blob bool boolean bpchar bytea char character date datetime dec decimal double float float4 float8 int
	int2 int4 int8 integer interval nchar numeric precision real smallint string text time timestamp timestamptz
	tinyint uuid varchar varying`)

// followValues are words that may follow a placeholder and do not begin a key.
var followValues = strings.Fields(`absent and as format from is null or returning with without`)

// operands tracks whether the tokens so far end in an operand. A lone ? between two
// operands is the jsonb operator. Everywhere else it is a placeholder.
type operands struct {
	last sqllex.Token
	// opened has the token before each open parenthesis, and closed that of the last pair.
	opened []sqllex.Token
	closed sqllex.Token
}

func (o *operands) add(t sqllex.Token) {
	if n := len(o.opened); t.Text == "(" {
		o.opened = append(o.opened, o.last)
	} else if t.Text == ")" && n > 0 {
		o.closed, o.opened = o.opened[n-1], o.opened[:n-1]
	}
	o.last = t
}

// isExistsOperator reports whether the lone ? that was just read is the jsonb operator.
func (s *scanner) isExistsOperator() bool {
	ahead := s.lexer
	switch next := ahead.Next(); {
	case next.Kind == sqllex.String, next.Kind == sqllex.Parameter: // no placeholder can precede these
		return true
	case next.Kind == sqllex.Word:
		return !slices.Contains(followValues, lower(next)) && s.afterOperand()
	default:
		return (next.Kind == sqllex.QuotedName || next.Text == "(" || next.Text == "?") && s.afterOperand()
	}
}

// takeParentheses are the words whose parentheses a placeholder may follow, as in
// DISTINCT ON (a) ? and NUMERIC(4) ?.
var takeParentheses = strings.Fields(`on operator bpchar char character datetime dec decimal float interval nchar numeric
	time timestamp timestamptz varchar varying`)

func (s *scanner) afterOperand() bool {
	word := func(t sqllex.Token) string { return strings.Trim(strings.ToLower(t.Text), `"`) }
	switch last := s.operands.last; last.Kind {
	case sqllex.Word, sqllex.QuotedName:
		return !slices.Contains(precedeValues, word(last))
	case sqllex.Punctuation:
		return last.Text == "]" || last.Text == ")" && !slices.Contains(takeParentheses, word(s.operands.closed))
	case sqllex.Operator:
		return len(s.placeholders) > 0 && s.placeholders[len(s.placeholders)-1] == last.End()-1
	default:
		return last.Kind != sqllex.EOF
	}
}

// checkPlaceholders fails if the placeholders are too many, or mixed with $n parameters.
func (s *scanner) checkPlaceholders() error {
	if s.numbered && len(s.placeholders) > 0 {
		return sqlstate.New(sqlstate.SyntaxError, "the statement mixes ? placeholders and $n parameters").
			At(characters(s.text, s.placeholders[0])).
			WithHint("Use one of the two.")
	}
	if len(s.placeholders) > MaxParams {
		return sqlstate.New(sqlstate.ProgramLimitExceeded,
			"the statement has %d parameters, the limit is %d", len(s.placeholders), MaxParams)
	}
	return nil
}
