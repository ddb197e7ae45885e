package ddltext

import (
	"regexp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

var (
	// patternAtom matches an escape or a bracket expression.
	patternAtom     = regexp.MustCompile(`(?s)\\.|\[\^?\]?(?:\\.|\[:\w+:\]|[^\]])*\]`)
	patternFunction = regexp.MustCompile(`(?i)^"?(regexp_\w+|substring)"?$`)
	// onlyControls matches a pattern that searches for nothing but control characters and backslashes.
	onlyControls    = regexp.MustCompile(`^(\\[bBfnrtv]|[|()+])*$`)
	patternOperator = regexp.MustCompile(`^!?~\*?$`)
)

// HasWordBoundary reports whether SQL has a regular expression with \b or \B as a word boundary.
// Under PostgreSQL's rules, those are a backspace and a backslash. A constant with the cast that PostgreSQL prints does not count.
func HasWordBoundary(sql string) bool {
	if !strings.Contains(sql, `\b`) && !strings.Contains(sql, `\B`) {
		return false
	}
	var operand patternOperand
	joinsTexts := strings.Contains(sql, "||") || strings.Contains(sql, "concat")
	lexer := sqllex.New(sql)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if !operand.includes(t) || t.Kind != sqllex.String {
			continue
		}
		text := t.Text
		if text[0] == 'E' || text[0] == 'e' {
			text = unescaped.Replace(text[1:])
		}
		text = strings.Trim(text, "'")
		meansBackspace := strings.HasPrefix(sql[t.End():], "::text") || onlyControls.MatchString(text) && !joinsTexts
		if !meansBackspace && isBoundaryPattern(text) {
			return true
		}
	}
	return false
}

// patternOperand follows the right operand of ~ and its relatives, or the arguments of a function that takes a pattern.
type patternOperand struct {
	open  bool
	depth int // of the parentheses within it
}

// includes takes each token of a text in turn.
func (p *patternOperand) includes(t sqllex.Token) bool {
	switch word := strings.ToLower(t.Text); {
	case !p.open:
		*p = patternOperand{open: patternOperator.MatchString(word) || patternFunction.MatchString(word)}
	case word == "(", word == "[":
		p.depth++
	case word == ")", word == "]":
		p.depth--
		p.open = p.depth > 0
	case p.depth == 0:
		p.open = !slices.Contains([]string{",", "and", "or", "then", "from", "where", "as"}, word)
	}
	return p.open
}

var unescaped = strings.NewReplacer(`\\`, `\`, `\b`, "\b")

// isBoundaryPattern reports whether a pattern has \B, or a \b that is not between two letters, where no word can end.
func isBoundaryPattern(pattern string) bool {
	return slices.ContainsFunc(patternAtom.FindAllStringIndex(pattern, -1), func(at []int) bool {
		before, atom, after := pattern[:at[0]], pattern[at[0]:at[1]], pattern[at[1]:]
		isInWord := before != "" && after != "" && isLetter(before[len(before)-1]) && isLetter(after[0])
		followsClass := len(before) > 1 && before[len(before)-2] == '\\'
		return atom == `\B` || atom == `\b` && (!isInWord || followsClass)
	})
}

func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }
