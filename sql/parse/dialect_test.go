package parse

import (
	"errors"
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestDialectKeepsErrorPositions(t *testing.T) {
	for marked, message := range map[string]string{
		"SELECT 'é', TRY_CAST(? AS int) FROM t QUALIFY rank() OVER () = ^ORDER BY ALL": `"ORDER"`,
		"SELECT a FROM t GROUP BY ALL ORDER BY ALL ^nonsense":                          `"nonsense"`,
		"SELECT TRY_CAST(a AS ^) FROM t":                                               `")"`,
		"SELECT a FROM t QUALIFY a = ^":                                                "end of input",
	} {
		before, after, _ := strings.Cut(marked, "^")
		_, err := Parse(before + after)
		var e *sqlstate.Error
		if !errors.As(err, &e) || e.Position != len([]rune(before))+1 || !strings.HasSuffix(e.Message, message) {
			t.Errorf("%s: %v", marked, err)
		}
	}
}

// FuzzDialect checks that the span of each statement parses as one statement.
func FuzzDialect(f *testing.F) {
	f.Add("SELECT TRY_CAST(? AS int) FROM skein.s.t GROUP BY ALL QUALIFY rank() OVER w = ?;DESCRIBE t; SELECT 1 ORDER BY ALL")
	f.Add("SELECT (SELECT 1 QUALIFY a WINDOW w AS ()) qualify FROM t WINDOW w AS () QUALIFY b -- end")
	f.Fuzz(func(t *testing.T, text string) {
		statements, _ := Parse(text)
		for _, s := range statements {
			if alone, err := Parse(text[s.Start:s.End]); err != nil || len(alone) != 1 {
				t.Fatalf("%q has %d statements: %v", text[s.Start:s.End], len(alone), err)
			}
		}
	})
}
