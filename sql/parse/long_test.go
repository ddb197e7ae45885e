package parse

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/sqlstate"
)

// padding makes a statement long if it stands between two of its tokens.
var padding = "/*" + strings.Repeat(" ", MaxTextBytes) + "*/"

// wholeTree returns a statement's tree with all elements of its lists, and with offsets as locations.
func wholeTree(s *Statement) (tree *pgquery.Node, err error) {
	tree = proto.CloneOf(s.Tree)
	expand := func(list *[]*pgquery.Node) {
		if err != nil {
			return
		}
		*list, err = s.Expand(context.Background(), *list)
	}
	walk(reflect.ValueOf(tree), func(message any) {
		switch n := message.(type) {
		case *pgquery.SelectStmt:
			expand(&n.ValuesLists)
		case *pgquery.List:
			expand(&n.Items)
		case *pgquery.A_ArrayExpr:
			expand(&n.Elements)
		case *pgquery.FuncCall:
			expand(&n.Args)
		}
	})
	tree = proto.CloneOf(tree) // The elements share their type names.
	walk(reflect.ValueOf(tree), func(message any) {
		if name, ok := message.(*pgquery.TypeName); ok {
			walk(reflect.ValueOf(name), func(part any) { setLocation(part, func(int32) int32 { return -1 }) })
		}
		setLocation(message, func(location int32) int32 { return int32(s.Offset(location)) })
	})
	return tree, err
}

func setLocation(message any, convert func(int32) int32) {
	if n, ok := message.(locatedNode); ok && n.GetLocation() >= 0 {
		reflect.ValueOf(n).Elem().FieldByName("Location").SetInt(int64(convert(n.GetLocation())))
	}
}

// compareWithShort checks that a query has the same tree when it is long, or fails too. It returns the long one's runs.
func compareWithShort(t *testing.T, query string) []run {
	t.Helper()
	read := func(gap string) (*pgquery.Node, []run, error) {
		statements, err := WithoutPlaceholders(query + "\nORDER BY 1 " + gap + " DESC")
		if err != nil || len(statements) != 1 {
			return nil, nil, err
		}
		tree, err := wholeTree(statements[0])
		return tree, statements[0].runs, err
	}
	want, _, wantErr := read("")
	got, runs, err := read(padding)
	if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(got, want) {
		t.Fatalf("%.2000s\nlong:  %v, %.2000v\nshort: %v, %.2000v", query, err, got, wantErr, want)
	}
	return runs
}

var (
	constantSamples = []string{
		"0", "7", "-7", "- 7", "-0", "007", "2147483647", "2147483648", "-2147483648", "-2147483649", "99999999999999999999", "1.", "-1.50", "1e5", "1.5E-3",
		"NULL", "null", "TRUE", "false", "''", "'é''a'", `'\n'`, `E'\n\t\\\'''\x41\101\u00e9\U0001F600\ud83d\ude00\q\v\x'`, "$$a'b$$", "$q$$$$q$", "E'a'\n 'b\\n'",
		"'2026-01-01'::timestamp", "'1'::numeric(10, 2)", "1::int8::text", "'{1}'::int[]", "'1'::timestamp with time zone", "NULL::public.\"T\"", "ARRAY[1, -2]", "ARRAY['a']::text[]",
		"'" + strings.Repeat("é''", 300) + "'", "E'" + strings.Repeat(`\\`, 300) + "'", "$$" + strings.Repeat("x", 600) + "$$",
	}
	otherSamples = []string{
		".5", "0x1F", "1_000", "000000000001", "-1::int", "+1", "1 + 2", "now()", "'a'\n'b'", "N'a'", "U&'\\0041'", "DATE '2026-01-01'", "(1, 2)", "'a'::text || 'b'", "ARRAY[[1], [2]]",
		"CAST(1 AS text)", "1 /* , */", "(SELECT 1)", "$1", "skein.public.f(1)", "'" + strings.Repeat("x", 600) + "'\n'y'", "lower('" + strings.Repeat("x", 600) + "')",
	}
)

func TestLongStatementsHaveTheTreesOfShortOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	list := func(n int, samples []string, format string) string {
		elements := make([]string, n)
		for i := range elements {
			elements[i] = fmt.Sprintf(format, samples[random.IntN(len(samples))])
		}
		return strings.Join(elements, ", ")
	}
	all := slices.Concat(constantSamples, constantSamples, otherSamples)
	for _, samples := range [][]string{constantSamples, all, {"DEFAULT"}} {
		for _, query := range []string{
			"VALUES " + list(600, samples, "(1, %s)"),
			"SELECT 'é' IN (" + list(600, samples, "%s") + "), ARRAY[" + list(600, samples, "%s") + "]",
			"VALUES (ARRAY[" + list(600, samples, "%s") + "]), " + list(600, samples, "(%s)") + ", (1 IN (" + list(600, samples, "%s") + ", x))",
		} {
			if runs := compareWithShort(t, query); len(runs) == 0 && len(samples) != len(all) {
				t.Errorf("no run in %.100s", query)
			}
		}
	}
	for _, sample := range slices.Concat(constantSamples, otherSamples) {
		compareWithShort(t, "VALUES "+list(130, []string{sample}, "(%s)"))
	}
	for _, query := range []string{
		"VALUES " + list(9000, []string{"1"}, "(%s)"), // several pieces
		"VALUES " + list(100, []string{"[1, 2]", "{'a': 1}", "1 // 2"}, "(%s)"),
		"SELECT [" + list(300, []string{"1", "[2]"}, "%s") + ",]",
		"SELECT ARRAY[" + list(300, []string{"1", "2, 3"}, "[%s]") + "]",
		"SELECT 1 IN (SELECT " + list(300, []string{"1"}, "%s") + ")",
		"SELECT * FROM VALUES " + list(100, []string{"1"}, "(%s)") + " v(a), t",
	} {
		compareWithShort(t, query)
	}
}

func TestConstantsNeedNoGrammar(t *testing.T) {
	for _, sample := range constantSamples {
		if newConstantReader(sample).list(span{0, len(sample)}, valueList) == nil {
			t.Errorf("%s is left to the grammar", sample)
		}
	}
}

func FuzzConstantReader(f *testing.F) {
	for _, sample := range slices.Concat(constantSamples, otherSamples, []string{`E'\xff'`, `E'\0'`, `E'\ud83d'`, `E'\u12'`, "'a", "1e", "1::", "1::int)"}) {
		f.Add(sample)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if checkText(text) != nil {
			return
		}
		s, piece := &Statement{Text: text}, span{0, len(strings.TrimSpace(text))}
		got := newConstantReader(text).list(piece, valueList)
		if got == nil || strings.Contains(text, "--") || strings.Contains(text, "/*") {
			return
		}
		want, err := s.parsePiece(t.Context(), piece, valueList)
		if sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded {
			return
		}
		if err != nil || !proto.Equal(withoutLocations(pgquery.MakeListNode(got)), withoutLocations(pgquery.MakeListNode(want))) {
			t.Errorf("%q: got %v, the grammar %v, %v", text, got, want, err)
		}
	})
}

func TestErrorsOfLongStatements(t *testing.T) {
	long := strings.Repeat("x", MaxTextBytes)
	rows := strings.Repeat("('é'), ", 200_000)
	for name, test := range map[string]struct {
		text string // § marks the position
		code sqlstate.Code
		says string
	}{
		"in a run":          {"SELECT 1; VALUES " + rows + "(1 §1), (2)", sqlstate.SyntaxError, `near "1"`},
		"after a run":       {"VALUES " + rows + "(1) §(", sqlstate.SyntaxError, `near "("`},
		"at a long string":  {"SELECT 1 + 1 AS a §'" + long + "'", sqlstate.SyntaxError, `near "'xxx`},
		"unclosed string":   {"SELECT §'" + long, sqlstate.SyntaxError, "unterminated"},
		"unclosed comment":  {"SELECT 1 §/*" + long, sqlstate.SyntaxError, "unterminated"},
		"escaped byte":      {`SELECT §E'\xff` + long + "'", sqlstate.InvalidByteSequence, "invalid byte"},
		"late in a script":  {strings.Repeat("SELECT '"+long[:9000]+"é';", 130) + "§SELEC", sqlstate.SyntaxError, "SELEC"},
		"definition":        {"§CREATE VIEW v AS SELECT '" + long + "'", sqlstate.ProgramLimitExceeded, "definition"},
		"brackets":          {"SELECT " + strings.Repeat("(", MaxTextBytes), sqlstate.ProgramLimitExceeded, "nested"},
		"chain":             {"SELECT '" + long + "'" + strings.Repeat("+1", 2000), sqlstate.ProgramLimitExceeded, "nested"},
		"chain in a run":    {"SELECT 1; VALUES " + rows + "(1" + strings.Repeat("+1", 2000) + ")", sqlstate.ProgramLimitExceeded, "nested"},
		"tokens":            {"SELECT 1" + strings.Repeat(",1", maxSkeletonTokens), sqlstate.ProgramLimitExceeded, "tokens"},
		"bytes of a number": {"SELECT " + strings.Repeat("1", maxSkeletonBytes), sqlstate.ProgramLimitExceeded, "8 MiB"},
	} {
		before, after, marked := strings.Cut(test.text, "§")
		err := Each(t.Context(), before+after, true, func(*Statement, int) {})
		e, _ := errors.AsType[*sqlstate.Error](err)
		if e == nil || e.Code != test.code || !strings.Contains(e.Message, test.says) || len(e.Message) > 4096 {
			t.Errorf("%s: %.200v", name, err)
		} else if want := len([]rune(before)) + 1; marked && e.Position != want {
			t.Errorf("%s: position %d, want %d", name, e.Position, want)
		}
	}
}

func TestDefinitionAfterALongCommentHasItsWholeTree(t *testing.T) {
	view := "CREATE VIEW v AS VALUES " + strings.Repeat("(1), ", 999) + "(1)"
	statements, err := Parse(padding + view + ";" + padding)
	if err != nil || len(statements[0].Tree.GetViewStmt().Query.GetSelectStmt().ValuesLists) != 1000 {
		t.Fatal(err)
	}
}

func TestEachFindsTheStatementsOfALongScript(t *testing.T) {
	var want, got []string
	for i := range 300 {
		want = append(want, fmt.Sprintf("SELECT %d, ';%s'", i, strings.Repeat("x", 5000)))
	}
	want[150] = "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT '" + strings.Repeat("x", partBytes) + "'; SELECT 1; END"
	script := ";" + strings.Join(want, ";") + ";; -- end"
	err := Each(t.Context(), script, true, func(s *Statement, offset int) { got = append(got, script[offset+s.Start:offset+s.End]) })
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%d statements, %v", len(got), err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	visited := 0
	err = Each(ctx, script, true, func(*Statement, int) {
		visited++
		cancel()
	})
	if !errors.Is(err, context.Canceled) || visited > 20 {
		t.Errorf("%d statements after a cancellation, %v", visited, err)
	}
}
