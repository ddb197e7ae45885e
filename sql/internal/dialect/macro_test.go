package dialect

import (
	"strings"
	"testing"

	"skein/internal/base/sqllex"
)

func FuzzOpeningAndMacro(f *testing.F) {
	for _, seed := range []string{
		"CREATE OR REPLACE TEMP MACRO s.f(a int, b := [1, 2], c => -1) AS a + b, () AS TABLE SELECT a, (b) AS c -- end",
		"CREATE FUNCTION IF NOT EXISTS f(a) AS 'text'; SELECT 1", "CREATE MACRO f(a :=) AS ([)", "CREATE MACRO", "CREATE MACRO f(() AS 1,",
		"PRAGMA enable_x", "SET VARIABLE v=-1", "DROP MACRO TABLE f", "CREATE VIEW IF NOT EXISTS v AS FROM t",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		Rewritten{SQL: sql}.Apply(Open(sqllex.New(sql)).Edits)
		m := ReadMacro(sql)
		if m == nil {
			return
		}
		for _, o := range m.Overloads {
			if o.Body == "" || !strings.HasPrefix(sql[o.Offset:], o.Body) {
				t.Errorf("the body %q is not at offset %d of %q", o.Body, o.Offset, sql)
			}
		}
	})
}
