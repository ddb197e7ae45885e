package manual

import (
	"cmp"
	"fmt"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/exec/aggregate"
)

func readPage(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(harness.Root, "docs", name))
	harness.NoError(t, err)
	return string(text)
}

// TestFunctionsAreListed checks that docs/functions.md, or a section that it links to, names all that the binder accepts.
//
// The generator of the page covers the registry of scalar functions. The binder has no list of its own
// functions. So the test takes each word of the binder's source, and asks the server whether it is a function.
func TestFunctionsAreListed(t *testing.T) {
	t.Parallel()
	listed := listedNames(t)
	words, forms := binderSource(t)
	for name := range aggregate.All() {
		words[name] = true
	}
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	// One name for each place where the binder keeps names. Without them, the search would prove nothing.
	for _, name := range []string{"now", "nvl", "version", "to_regclass", "jsonb_object_agg_strict", "enum_first", "ntile", "median", "parquet_scan", "changes"} {
		if !words[name] || !isFunction(t, c, name) {
			t.Errorf("the search does not find the function %s", name)
		}
	}
	// The server refuses these names of DuckDB, each with a hint of its own.
	refused, err := os.ReadFile(filepath.Join(harness.Root, "sql/internal/syntax/duckdbnames.go"))
	harness.NoError(t, err)
	for _, word := range slices.Sorted(maps.Keys(words)) {
		if !listed[word] && !strings.Contains(string(refused), strconv.Quote(word)) && isFunction(t, c, word) {
			t.Errorf("docs/functions.md does not lead to the function %s", word)
		}
	}

	if !forms["Node_CaseExpr"] || !forms["A_Expr_Kind_AEXPR_IN"] || !forms["Node_JsonFuncExpr"] {
		t.Errorf("the search finds only the forms %v", forms)
	}
	var keywords []string
	for form := range forms {
		words, ok := formKeywords[form]
		if !ok {
			t.Errorf("add %s to formKeywords", form)
		}
		keywords = append(keywords, strings.Fields(words)...)
	}
	for op, name := range pgquery.SQLValueFunctionOp_name {
		if op != 0 { // undefined
			keywords = append(keywords, strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(name, "SVFOP_"), "_N")))
		}
	}
	for _, keyword := range keywords {
		if !listed[keyword] {
			t.Errorf("docs/functions.md does not lead to %s", strings.ToUpper(keyword))
		}
	}
}

// formKeywords has the keywords of each kind of expression in the parse tree.
var formKeywords = map[string]string{
	"Node_ColumnRef": "", "Node_AIndirection": "", "Node_AConst": "", "Node_ParamRef": "", "Node_AExpr": "", "Node_FuncCall": "",
	"Node_SqlvalueFunction": "", "Node_MultiAssignRef": "", "Node_SetToDefault": "", "A_Expr_Kind_AEXPR_OP": "",

	"Node_AArrayExpr": "array", "Node_RowExpr": "row", "Node_BoolExpr": "and or not", "Node_TypeCast": "cast",
	"Node_CaseExpr": "case", "Node_CoalesceExpr": "coalesce", "Node_MinMaxExpr": "greatest least", "Node_NullTest": "null",
	"Node_BooleanTest": "true false unknown", "Node_GroupingFunc": "grouping", "Node_SubLink": "exists",
	"Node_CollateClause": "collate", "Node_MergeSupportFunc": "merge_action",

	"Node_JsonIsPredicate": "json", "Node_JsonParseExpr": "json", "Node_JsonScalarExpr": "json_scalar",
	"Node_JsonSerializeExpr": "json_serialize", "Node_JsonArrayConstructor": "json_array", "Node_JsonArrayQueryConstructor": "json_array",
	"Node_JsonObjectConstructor": "json_object", "Node_JsonArrayAgg": "json_arrayagg", "Node_JsonObjectAgg": "json_objectagg",
	"Node_JsonFuncExpr": "json_exists json_value json_query",

	"A_Expr_Kind_AEXPR_DISTINCT": "distinct", "A_Expr_Kind_AEXPR_NOT_DISTINCT": "distinct", "A_Expr_Kind_AEXPR_NULLIF": "nullif",
	"A_Expr_Kind_AEXPR_IN": "in", "A_Expr_Kind_AEXPR_LIKE": "like", "A_Expr_Kind_AEXPR_ILIKE": "ilike", "A_Expr_Kind_AEXPR_SIMILAR": "similar",
	"A_Expr_Kind_AEXPR_BETWEEN": "between", "A_Expr_Kind_AEXPR_NOT_BETWEEN": "between",
	"A_Expr_Kind_AEXPR_BETWEEN_SYM": "symmetric", "A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM": "symmetric",
	"A_Expr_Kind_AEXPR_OP_ANY": "any some", "A_Expr_Kind_AEXPR_OP_ALL": "all",
}

// isFunction reports whether the server knows a function with up to three arguments.
// In FROM it recognizes every kind of function, if only to refuse it.
func isFunction(t *testing.T, c *client.Client, name string) bool {
	for _, arguments := range []string{"", "NULL", "NULL, NULL", "NULL, NULL, NULL"} {
		_, err := c.Exec(t.Context(), fmt.Sprintf("SELECT * FROM %q(%s)", name, arguments))
		if !unknownName.MatchString(fmt.Sprint(err)) {
			return true
		}
	}
	return false
}

var (
	unknownName  = regexp.MustCompile(`SQLSTATE 42883.*(No function of this name|Perhaps you meant|pgcrypto has only|SET skein.dialect|To reduce a list)`)
	functionName = regexp.MustCompile(`^[a-z][a-z0-9_]+$`)
	sectionLink  = regexp.MustCompile(`\]\((sql/[\w-]+\.md)#([\w-]+)\)`)
	heading      = regexp.MustCompile(`^(#+) (.*)`)
	notInAnchor  = regexp.MustCompile(`[^\w -]`)
	code         = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	// A name may have optional parts, as in json[b]_agg.
	nameInCode = regexp.MustCompile(`\w+(\[\w+\]\w*)*`)
)

// listedNames returns the words in the code of docs/functions.md and of the sections that it links to, in lower case.
func listedNames(t *testing.T) map[string]bool {
	text := ""
	for line := range strings.Lines(readPage(t, "functions.md")) {
		text += exampleCell.ReplaceAllString(strings.TrimSpace(line), "") + "\n" // A word in an example describes nothing.
	}
	for _, link := range sectionLink.FindAllStringSubmatch(text, -1) {
		level := 0 // of the section, inside it
		for line := range strings.Lines(readPage(t, link[1])) {
			if m := heading.FindStringSubmatch(line); m != nil {
				if len(m[1]) <= level {
					break
				}
				if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[2]), ""), " ", "-") == link[2] {
					level = len(m[1])
				}
			}
			if level > 0 {
				text += line
			}
		}
	}
	names := map[string]bool{}
	for _, word := range nameInCode.FindAllString(strings.ToLower(strings.Join(code.FindAllString(text, -1), " ")), -1) {
		for _, name := range matches(t, strings.NewReplacer("[", "(", "]", ")?").Replace(word)) {
			names[name] = true
		}
	}
	return names
}

// binderSource returns the words in the source of package sql that may name a function,
// and the kinds of expression that its switches bind.
func binderSource(t *testing.T) (words, forms map[string]bool) {
	words, forms = map[string]bool{}, map[string]bool{}
	addWords := func(e ast.Expr) {
		literal, ok := e.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			return
		}
		text, _ := strconv.Unquote(literal.Value) // The parser has checked it.
		found := []string{text}
		if strings.HasPrefix(text, "reg") {
			found = append(found, "to_"+text)
		} else if strings.HasPrefix(text, "^") && strings.Contains(text, "json") {
			found = matches(t, text)
		}
		for _, word := range found {
			if functionName.MatchString(word) {
				words[word] = true
			}
		}
	}
	visit := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			var cases []string
			for _, s := range n.List {
				if clause, ok := s.(*ast.CaseClause); ok {
					for _, e := range clause.List {
						cases = append(cases, strings.TrimPrefix(strings.TrimPrefix(types.ExprString(e), "*"), "pgquery."))
					}
				}
			}
			// Only the switches that bind have one of these cases.
			if slices.ContainsFunc(cases, func(c string) bool {
				return c == "Node_SetToDefault" || c == "Node_JsonSerializeExpr" || c == "A_Expr_Kind_AEXPR_SIMILAR"
			}) {
				for _, c := range cases {
					forms[c] = true
				}
			}
		case *ast.CallExpr:
			if strings.HasSuffix(types.ExprString(n.Fun), ".OnlyFields") {
				return false // It takes many words, but no function's name.
			}
		case ast.Expr:
			addWords(n)
		}
		return true
	}
	harness.NoError(t, filepath.WalkDir(filepath.Join(harness.Root, "sql"), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := goparser.ParseFile(token.NewFileSet(), path, nil, goparser.SkipObjectResolution)
		if err == nil {
			ast.Inspect(file, visit)
		}
		return err
	}))
	return words, forms
}

// matches lists the texts that a regular expression without repetition matches.
func matches(t *testing.T, pattern string) []string {
	var expand func(*syntax.Regexp) []string
	expand = func(re *syntax.Regexp) (texts []string) {
		switch re.Op {
		case syntax.OpLiteral:
			return []string{string(re.Rune)}
		case syntax.OpQuest:
			return append(expand(re.Sub[0]), "")
		case syntax.OpCapture, syntax.OpAlternate:
			for _, sub := range re.Sub {
				texts = append(texts, expand(sub)...)
			}
			return texts
		case syntax.OpConcat, syntax.OpBeginText, syntax.OpEndText, syntax.OpEmptyMatch:
			texts = []string{""}
			for _, sub := range re.Sub {
				var longer []string
				for _, end := range expand(sub) {
					for _, start := range texts {
						longer = append(longer, start+end)
					}
				}
				texts = longer
			}
			return texts
		}
		t.Fatalf("cannot list the matches of %s", pattern)
		return nil
	}
	re, err := syntax.Parse(pattern, syntax.Perl)
	harness.NoError(t, err)
	return expand(re)
}

// TestSignaturesAreAccepted calls each signature of the generated tables as it is shown,
// with all optional arguments and the first of several types.
func TestSignaturesAreAccepted(t *testing.T) {
	t.Parallel()
	var (
		signature = regexp.MustCompile("`([^`]+)`")
		notation  = regexp.MustCompile(`[\[\]\\]|\b/\w+| = '[^']*'|, \.\.\.`)
		named     = regexp.MustCompile(`(\(|, )\w+ (\w+[,)])`)
		word      = regexp.MustCompile(`\w+\(?`)
	)
	values := map[string]string{"any": "1", "number": "1", "struct": "ROW(1)", "field": "hour", "form": "NFC"}
	const types = "boolean smallint integer bigint double decimal numeric text bytea date time timestamp timestamptz interval " +
		"uuid json jsonb inet cidr timetz"
	for _, name := range strings.Fields(types) {
		values[name] = "(NULL::" + name + ")"
	}
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	var signatures [][]string
	for line := range strings.Lines(readPage(t, "functions.md")) {
		if cell, _, _ := strings.Cut(line, " | "); strings.Contains(cell, "→") {
			signatures = append(signatures, signature.FindAllStringSubmatch(cell, -1)...)
		}
	}
	if len(signatures) < 500 {
		t.Errorf("only %d signatures", len(signatures))
	}
	for _, m := range signatures {
		call := notation.ReplaceAllString(m[1], "")
		for named.MatchString(call) {
			call = named.ReplaceAllString(call, "$1$2")
		}
		var err error
		for _, array := range []string{"NULL", "ARRAY[1]", "ARRAY[[1]]"} { // Functions differ in the elements that they take.
			values["array"] = "(" + array + ")"
			_, err = c.Exec(t.Context(), "SELECT "+word.ReplaceAllStringFunc(call, func(w string) string { return cmp.Or(values[w], w) }))
			// The values may be wrong for the function, but the syntax and the names must not be.
			if !slices.Contains([]string{"42601", "42703", "42883"}, harness.SQLState(err)) {
				err = nil
				break
			}
		}
		if err != nil {
			t.Errorf("%s: %v", m[1], err)
		}
	}
}
