package archtest

import (
	"go/ast"
	"go/token"
	"regexp"
	"strings"
	"testing"
)

// A hint is a sentence, as in PostgreSQL. It may begin with a name, such as skein.roles or quote_ident.
func TestHintsBeginWithACapital(t *testing.T) {
	lowerCaseWord := regexp.MustCompile(`^"[a-z]+[ ,"]`)
	eachCall(t, func(_, function string, args []ast.Expr, at token.Position) {
		text, isLiteral := args[0].(*ast.BasicLit)
		if isLiteral && strings.HasSuffix(function, ".WithHint") && lowerCaseWord.MatchString(text.Value) && !strings.HasPrefix(text.Value, `"skein `) {
			t.Errorf("%s: begin the hint %s with a capital", at, text.Value)
		}
	})
}
