package sqllex

import (
	"strings"
	"testing"
)

func TestSplitter(t *testing.T) {
	statements := []string{
		"BEGIN", "SELECT begin atomic",
		"create or replace function f() returns int begin /* ; */ atomic select case when t.end then 1 end as case; end",
		"CREATE FUNCTION begin() RETURNS int RETURN CASE WHEN true THEN 1 END", "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC END", "END",
	}
	text := strings.Join(statements, ";")
	var splitter Splitter
	lexer, start := New(text), 0
	for _, want := range statements {
		end := lexer.Next()
		for !splitter.Ends(end) {
			end = lexer.Next()
		}
		if got := text[start:end.Start]; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
		start = end.End()
	}
}
