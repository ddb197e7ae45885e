package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

// editsMessages lists the files that search an error's text only to word another message or a log line. No decision follows.
var editsMessages = map[string]string{
	"internal/files/reader/reader.go":     "does not repeat the name of a file with which a message begins",
	"internal/files/store/s3roots.go":     "spells the settings as an entry of s3_roots does, without their prefix",
	"cmd/skein/internal/follow/follow.go": "does not log an error again in which only numbers have changed",
}

// Code that matches a message breaks silently when the message is reworded.
func TestOnlyErrtextMatchesErrors(t *testing.T) {
	constants := map[string]bool{}
	eachSourceFile(t, func(_ string, file *ast.File, _ func(ast.Node) token.Position) { addTextConstants(constants, file) })
	edits := map[string]bool{}
	eachSourceFile(t, func(pkg string, file *ast.File, at func(ast.Node) token.Position) {
		name := path.Join(pkg, filepath.Base(at(file).Filename))
		if name == "internal/base/errtext/errtext.go" || isSupport(module+"/"+pkg) {
			return
		}
		for _, match := range textMatches(file, constants) {
			if editsMessages[name] != "" && !edits[name] {
				edits[name] = true // Each file has one such place.
				continue
			}
			t.Errorf("%s matches the text of an error: use its fields or errors.Is, or else add a function to errtext", at(match))
		}
	})
	for name := range editsMessages {
		if !edits[name] {
			t.Errorf("editsMessages lists %s, which searches no error's text", name)
		}
	}
}

func TestTextMatchesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "gone")`:                       1,
		`_ = strings.HasPrefix(strings.ToLower(e.Message), prefix)`:       1,
		`text := fmt.Sprint(err); _, _, _ = strings.Cut(text, "at")`:      1,
		`a := s.Message(); b := a[1:]; _ = pattern.FindStringSubmatch(b)`: 1,
		`_ = e.Detail == "gone" || gone != e.Hint`:                        2,
		`_ = err.Error() == ErrGone.Error()`:                              1,
		`switch err.Error() { case "gone": }`:                             1,
		`_ = e.Detail == "" || err.Error() != logged`:                     0,
		`_ = strings.TrimSuffix(err.Error(), ".")`:                        0,
		`_ = strings.Contains(e.Table, "gone")`:                           0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", `package p; const gone = "gone"; func f() {`+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		constants := map[string]bool{}
		addTextConstants(constants, file)
		if got := len(textMatches(file, constants)); got != want {
			t.Errorf("%s has %d matches, want %d", code, got, want)
		}
	}
}

// addTextConstants adds the file's constants that have words, as "package.name".
func addTextConstants(constants map[string]bool, file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST {
			for _, spec := range d.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, value := range spec.Values {
					if text, ok := stringLiteral(value); ok && hasLetter(text) {
						constants[file.Name.Name+"."+spec.Names[i].Name] = true
					}
				}
			}
		}
		return true
	})
}

func stringLiteral(e ast.Expr) (text string, ok bool) {
	literal, ok := e.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

func hasLetter(text string) bool { return strings.ContainsFunc(text, unicode.IsLetter) }

var (
	searchFunction = regexp.MustCompile(`^(strings|bytes)\.(Contains|Has(Pre|Suf)fix|Cut|(Last)?Index|Count|Equal|Compare|Replace|Split|Trim(Pre|Suf)fix)`)
	regexpFunction = regexp.MustCompile(`\.(Match|Find|ReplaceAll)\w*String\w*$|^fmt\.Sscan`)
	textField      = regexp.MustCompile(`^(Get)?(Error|Message|Detail|Hint)$`)
	errorVariable  = regexp.MustCompile(`^(err|cause|failure)$|Err$`)
	sentinelText   = regexp.MustCompile(`\b[eE]rr[A-Z]\w*\.(Error\(\)|Message)$`)
)

// textMatches returns the places that search an error's text for words, or compare it with words. The search has no types.
// It knows a text by the name of its field or method, and follows it through the variables of one declaration.
func textMatches(file *ast.File, constants map[string]bool) (matches []ast.Node) {
	isWords := func(e ast.Expr) bool {
		text, _ := stringLiteral(e)
		name := types.ExprString(e)
		return hasLetter(text) || constants[name] || constants[file.Name.Name+"."+name] || sentinelText.MatchString(name)
	}
	for _, declaration := range file.Decls {
		texts := errorTexts{}
		ast.Inspect(declaration, func(n ast.Node) bool {
			found := false
			switch n := n.(type) {
			case *ast.AssignStmt:
				texts.assign(n)
			case *ast.CallExpr:
				found = texts.searchedBy(n)
			case *ast.BinaryExpr:
				compares := n.Op == token.EQL || n.Op == token.NEQ
				found = compares && (texts.has(n.X) && isWords(n.Y) || texts.has(n.Y) && isWords(n.X))
			case *ast.SwitchStmt:
				found = texts.has(n.Tag)
			}
			if found {
				matches = append(matches, n)
			}
			return true
		})
	}
	return matches
}

// errorTexts is the set of the variables that hold an error's text, or a part of it.
type errorTexts map[string]bool

func (texts errorTexts) assign(s *ast.AssignStmt) {
	for i, value := range s.Rhs {
		if variable, ok := s.Lhs[i].(*ast.Ident); ok && texts.has(value) {
			texts[variable.Name] = true
		}
	}
}

// has reports whether an expression, which may be nil, is derived from an error's text.
func (texts errorTexts) has(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return texts[e.Name]
	case *ast.SelectorExpr:
		return textField.MatchString(e.Sel.Name)
	case *ast.ParenExpr:
		return texts.has(e.X)
	case *ast.SliceExpr:
		return texts.has(e.X)
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (texts.has(e.X) || texts.has(e.Y))
	case *ast.CallExpr:
		return texts.returnedBy(e)
	}
	return false
}

func (texts errorTexts) returnedBy(call *ast.CallExpr) bool {
	isError := func(e ast.Expr) bool { return errorVariable.MatchString(types.ExprString(e)) }
	switch function := types.ExprString(call.Fun); {
	case len(call.Args) == 0:
		return texts.has(call.Fun)
	case strings.HasPrefix(function, "fmt.Sprint"):
		return slices.ContainsFunc(call.Args, isError) || slices.ContainsFunc(call.Args, texts.has)
	case strings.HasPrefix(function, "strings."), strings.HasPrefix(function, "errtext."), function == "string", function == "[]byte":
		return texts.has(call.Args[0])
	}
	return false
}

// searchedBy reports whether a call searches an error's text for anything but punctuation.
func (texts errorTexts) searchedBy(call *ast.CallExpr) bool {
	function := types.ExprString(call.Fun)
	if regexpFunction.MatchString(function) {
		return slices.ContainsFunc(call.Args, texts.has)
	}
	if !searchFunction.MatchString(function) || !texts.has(call.Args[0]) {
		return false
	}
	pattern, isLiteral := stringLiteral(call.Args[1])
	return !isLiteral || hasLetter(pattern)
}
