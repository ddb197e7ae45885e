package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The tests of this package run one after the other, and share the parsed sources.
var (
	positions = token.NewFileSet()
	parsed    = map[string]*ast.File{}
)

// eachSourceFile visits the files that are neither tests nor generated.
func eachSourceFile(t *testing.T, visit func(pkg string, file *ast.File, at func(ast.Node) token.Position)) {
	t.Helper()
	all := packages(t)
	at := func(n ast.Node) token.Position { return positions.Position(n.Pos()) }
	for _, path := range slices.Sorted(maps.Keys(all)) {
		for _, name := range slices.Concat(all[path].GoFiles, all[path].CgoFiles) {
			name = filepath.Join(all[path].Dir, name)
			if parsed[name] == nil {
				file, err := parser.ParseFile(positions, name, nil, parser.ParseComments|parser.SkipObjectResolution)
				if err != nil {
					t.Fatal(err)
				}
				parsed[name] = file
			}
			if !ast.IsGenerated(parsed[name]) {
				visit(strings.TrimPrefix(path, module+"/"), parsed[name], at)
			}
		}
	}
}

// The binder reads the fields of its bindenv.Env. A type assertion elsewhere would hide a dependency from that list.
func TestCatalogIsAssertedInOnePlace(t *testing.T) {
	catalog := regexp.MustCompile(`Catalogs?$|\b[eE]nv\.|^tables$|\.Lakes\(\)$|^interface\{`)
	found := 0
	eachSourceFile(t, func(pkg string, file *ast.File, at func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			a, ok := n.(*ast.TypeAssertExpr)
			if !ok || !within(pkg, "sql") || pkg == "sql/internal/bindenv" {
				return true
			}
			switch text := types.ExprString(a.X); {
			case a.Type != nil && types.ExprString(a.Type) == "PreparedCatalog" && filepath.Base(at(a).Filename) == "bind.go":
				found++ // Its method returns a type of package bind, which bindenv cannot import.
			case catalog.MatchString(text) || a.Type != nil && catalog.MatchString(types.ExprString(a.Type)):
				t.Errorf("%s has a type assertion on a catalog: add a field to bindenv.Env instead", at(a))
			}
			return true
		})
	})
	if found != 1 {
		t.Errorf("found %d assertions of PreparedCatalog, want the one in newBinder", found)
	}
}

// A function that needs a transaction takes it as an argument, so that the compiler finds a caller without one.
func TestNoTransactionInAContext(t *testing.T) {
	parts := regexp.MustCompile(`(Transaction|WriteSet|LockSet|CatalogChanges|LockWaiter|txn\.\w+)$`)
	eachSourceFile(t, func(_ string, file *ast.File, at func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			if n, ok := n.(*ast.TypeAssertExpr); ok && n.Type != nil && strings.Contains(types.ExprString(n.X), ".Value(") && parts.MatchString(types.ExprString(n.Type)) {
				t.Errorf("%s takes a transaction from a context", at(n))
			}
			return true
		})
	})
}

func TestOnlySqllexQuotesSQL(t *testing.T) {
	text := func(e ast.Expr) string {
		value, _ := strconv.Unquote(types.ExprString(e)) // "" for what is no literal
		return value
	}
	eachSourceFile(t, func(pkg string, file *ast.File, at func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if ok && pkg != "internal/base/sqllex" && types.ExprString(call.Fun) == "strings.ReplaceAll" {
				if quote := text(call.Args[1]); (quote == "'" || quote == `"`) && text(call.Args[2]) == quote+quote {
					t.Errorf("%s must call sqllex.QuoteString or sqllex.QuoteName", at(n))
				}
			}
			return true
		})
	})
}

// A reader takes the head of an if for a question, and overlooks a change of state in it.
func TestNoFieldIsAssignedInTheHeadOfAnIf(t *testing.T) {
	eachSourceFile(t, func(_ string, file *ast.File, at func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			statement, ok := n.(*ast.IfStmt)
			if !ok {
				return true
			}
			for _, target := range assignedBy(statement.Init) {
				if _, isVariable := target.(*ast.Ident); !isVariable {
					t.Errorf("%s assigns to %s in the head of an if: give the assignment its own line", at(n), types.ExprString(target))
				}
			}
			return true
		})
	})
}

func assignedBy(statement ast.Stmt) []ast.Expr {
	switch s := statement.(type) {
	case *ast.AssignStmt:
		return s.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{s.X}
	}
	return nil
}
