package plpgsql

import (
	"strings"
	"testing"

	"skein/sqlstate"
)

var signature = Signature{Name: "f", Parameters: []string{"a", ""}}

// validBodies has every kind of statement.
var validBodies = []string{
	"BEGIN RETURN a; END",
	"#variable_conflict use_column\n<<top>> DECLARE n CONSTANT int NOT NULL := 1; b ALIAS FOR $2; r t%ROWTYPE; c t.c%TYPE[]; BEGIN RETURN top.n; END top;",
	"BEGIN IF a > 1 THEN NULL; ELSIF a = (CASE WHEN true THEN 1 END) THEN a := 2; ELSE a = 3; END IF; CASE a WHEN 1, 2 THEN NULL; ELSE NULL; END CASE; END",
	"BEGIN <<outer>> LOOP WHILE true LOOP EXIT outer WHEN a > 1; CONTINUE; END LOOP; END LOOP outer; END",
	"DECLARE r record; BEGIN FOR i IN REVERSE 9..1 BY 2 LOOP END LOOP; FOR r IN SELECT 1 LOOP END LOOP; FOREACH a SLICE 1 IN ARRAY $2 LOOP END LOOP; END",
	"DECLARE r record; BEGIN SELECT 1, ';' INTO STRICT r; INSERT INTO t VALUES (1) RETURNING n INTO a; r.x[1][2:3] := $q$;$q$; PERFORM 1; END",
	"BEGIN EXECUTE 'SELECT $1' INTO a USING 1; GET DIAGNOSTICS a = ROW_COUNT; CALL p(a); COMMIT AND CHAIN; ROLLBACK; END",
	"BEGIN ASSERT a > 0, 'no'; RAISE NOTICE '% %%', a USING HINT = 'h'; EXCEPTION WHEN SQLSTATE '22012' OR no_data_found THEN RAISE; END",
	"DECLARE c CURSOR (k int) FOR SELECT k; d refcursor; BEGIN OPEN c(k := 1); FETCH c INTO a; MOVE FORWARD 2 IN c; CLOSE c; OPEN d FOR EXECUTE 'x'; END",
}

func TestValidBodies(t *testing.T) {
	for _, body := range validBodies {
		if _, err := Parse(t.Context(), body, signature); err != nil {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func TestInvalidBodies(t *testing.T) {
	for _, c := range []struct{ statements, code string }{
		{"missing := 1;", "42601"},
		{"SELECT 1 +;", "42601"},
		{"IF true THEN NULL; END LOOP;", "42601"},
		{"EXIT;", "42601"},
		{"LOOP EXIT nowhere; END LOOP;", "42601"},
		{"RAISE NOTICE '% %', 1;", "42601"},
		{"RETURN NEXT 1;", "42804"},
		{"DECLARE n CONSTANT int := 1; BEGIN n := 2; END;", "22005"},
		{"DECLARE n int; n int; BEGIN END;", "42601"},
		{"DECLARE n int; BEGIN END; n := 1;", "42601"},
		{"BEGIN EXCEPTION WHEN no_such_condition THEN NULL; END;", "42704"},
		{strings.Repeat("BEGIN ", maxNesting) + strings.Repeat("END; ", maxNesting), "54001"},
	} {
		_, err := Parse(t.Context(), "BEGIN\n"+c.statements+" END", signature)
		if err == nil || string(sqlstate.CodeOf(err)) != c.code {
			t.Errorf("%.60s: got %v, want SQLSTATE %s", c.statements, err, c.code)
		}
	}
}

func TestInnerVariableHidesOuter(t *testing.T) {
	program, err := Parse(t.Context(), "BEGIN\nDECLARE a int; BEGIN a := 1; f.a := 2; END;\na := 3; END", signature)
	if err != nil {
		t.Fatal(err)
	}
	inner := program.Body.Body[0].(*Block)
	parameter := program.Variables[0]
	for _, c := range []struct {
		statement Statement
		line      int
		target    *Variable
	}{{inner.Body[0], 2, inner.Variables[0]}, {inner.Body[1], 2, parameter}, {program.Body.Body[1], 3, parameter}} {
		assign := c.statement.(*Assign)
		if assign.Target.Variable != c.target || assign.Line != c.line {
			t.Errorf("%s: slot %d in line %d, want slot %d in line %d", assign.Value.Text, assign.Target.Slot, assign.Line, c.target.Slot, c.line)
		}
	}
}

// FuzzParse checks that any text gives a program or an error for the user.
func FuzzParse(f *testing.F) {
	for _, body := range validBodies {
		f.Add(body, uint8(0))
	}
	f.Fuzz(func(t *testing.T, body string, kind uint8) {
		s := signature
		s.Returns, s.Set = Returns(kind)%(ReturnsTrigger+1), kind >= 128
		program, err := Parse(t.Context(), body, s)
		if err == nil && program.Body == nil {
			t.Error("a program has no body")
		}
		_, errOfSQL := ParseSQL(t.Context(), body, s, []int{0})
		for _, err := range []error{err, errOfSQL} {
			if err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Error(err)
			}
		}
	})
}
