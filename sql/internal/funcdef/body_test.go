package funcdef

import (
	"strings"
	"testing"
)

var bodies = map[string]string{
	"CREATE FUNCTION return(return int) RETURNS return RETURN return + 1 -- x":        "RETURN return + 1",
	"CREATE FUNCTION s.return() RETURNS int BEGIN ATOMIC ; SELECT ';'; ; END /* x */": "SELECT ';'",
	"CREATE FUNCTION atomic() RETURNS int BEGIN ATOMIC END":                           "",
}

func FuzzStandardBody(f *testing.F) {
	for statement := range bodies {
		f.Add(statement)
	}
	f.Fuzz(func(t *testing.T, statement string) {
		got := trimmed(standardBody(statement))
		if want, known := bodies[statement]; known && got != want || !strings.Contains(statement, got) {
			t.Errorf("the body of %q is %q", statement, got)
		}
	})
}
