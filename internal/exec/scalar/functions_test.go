package scalar_test

import (
	"bufio"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/planner"
	"skein/sqlstate"
)

// build is bind, or for the pseudo function "cast" a cast to the type that the
// second argument names.
func build(t *testing.T, name string, args []planner.Expr, castTo string) (planner.Expr, error) {
	t.Helper()
	if name != "cast" {
		return evaltest.Bind(name, args...)
	}
	dt, err := catalog.ParseType(castTo)
	if err != nil {
		t.Fatal(err)
	}
	return &planner.Cast{Arg: args[0], DataType: dt}, nil
}

type functionCase struct {
	line   string
	name   string
	args   []string
	castTo string
	want   string // "type:text" or "!SQLSTATE"
}

// readCases reads lines "name | arg | arg => want".
func readCases(t *testing.T, file string) []functionCase {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var cases []functionCase
	for s := bufio.NewScanner(f); s.Scan(); {
		line := strings.TrimSpace(s.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		left, want, ok := strings.Cut(line, " => ")
		if !ok {
			t.Fatalf("bad case %q", line)
		}
		sep := " | "
		if strings.Contains(left, " ; ") {
			sep = " ; " // for the operator || itself
		}
		parts := strings.Split(left, sep)
		c := functionCase{line: line, name: strings.TrimSpace(parts[0]), want: evaltest.Unescape(strings.TrimSpace(want))}
		for _, p := range parts[1:] {
			c.args = append(c.args, strings.TrimSpace(p))
		}
		if c.name == "cast" {
			c.castTo, c.args = c.args[1], c.args[:1]
		}
		cases = append(cases, c)
	}
	return cases
}

// TestFunctions evaluates every case over constants, over columns with other
// rows that are NULL or unselected, and over dictionaries.
func TestFunctions(t *testing.T) {
	for _, file := range []string{"testdata/operators.txt", "testdata/functions.txt", "testdata/casts.txt", "testdata/numeric.txt"} {
		for _, c := range readCases(t, file) {
			t.Run(c.line, func(t *testing.T) {
				var args []planner.Expr
				var lits []*planner.Literal
				for _, a := range c.args {
					l := evaltest.Value(t, a)
					lits = append(lits, l)
					args = append(args, l)
				}
				check(t, c, "constants", func() (string, error) {
					e, err := build(t, c.name, args, c.castTo)
					if err != nil {
						return "", err
					}
					ev, err := eval.Compile(e, nil)
					if err != nil {
						return "", err
					}
					v, err := ev.Eval(&columnar.Batch{Len: 1})
					if err != nil {
						return "", err
					}
					return evaltest.Show(v, 0), nil
				})
				for _, dict := range []bool{false, true} {
					for _, constTail := range []bool{false, true} {
						checkColumns(t, c, lits, dict, constTail)
					}
				}
			})
		}
	}
}

func check(t *testing.T, c functionCase, how string, run func() (string, error)) {
	t.Helper()
	got, err := run()
	if err != nil {
		got = "!" + string(sqlstate.CodeOf(err))
	}
	if got != c.want {
		t.Errorf("%s: got %s, want %s (error %v)", how, got, c.want, err)
	}
}

// checkColumns runs a case over columns whose rows are NULL, value, NULL,
// value; with constTail all arguments but the first stay constant.
func checkColumns(t *testing.T, c functionCase, lits []*planner.Literal, dict, constTail bool) {
	t.Helper()
	batch := &columnar.Batch{Len: 4}
	var fields []arrow.Field
	var args []planner.Expr
	for i, l := range lits {
		if (constTail && i > 0) || l.DataType.ID() == arrow.NULL {
			args = append(args, l)
			continue
		}
		batch.Cols = append(batch.Cols, evaltest.ColumnOf(t, l, dict))
		fields = append(fields, arrow.Field{Name: "c", Type: l.DataType, Nullable: true})
		args = append(args, &planner.Column{Index: len(fields) - 1, Name: "c", DataType: l.DataType, Null: true})
	}
	e, err := build(t, c.name, args, c.castTo)
	if err != nil {
		check(t, c, "columns", func() (string, error) { return "", err })
		return
	}
	for _, sel := range [][]int32{nil, {1, 2, 3}, {3}, {0, 2}} {
		ev, err := eval.Compile(e, arrow.NewSchema(fields, nil))
		if err != nil {
			check(t, c, "columns", func() (string, error) { return "", err })
			return
		}
		batch.Sel = sel
		v, err := ev.Eval(batch)
		if len(sel) == 2 { // only NULL rows: nothing may fail
			if err != nil && len(fields) == len(lits) {
				t.Errorf("NULL rows failed: %v", err)
			}
			continue
		}
		check(t, c, "columns", func() (string, error) {
			if err != nil {
				return "", err
			}
			return evaltest.Show(v, 3), nil
		})
		if err == nil && v.Type.ID() == arrow.BOOL {
			evaltest.CheckFilter(t, ev, batch, v)
		}
	}
}
