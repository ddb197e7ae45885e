package system

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// source has the package's functions by name. The name of a method begins with a dot.
type source map[string][]ast.Node

// parseSource also returns the entries of the variable fills.
func parseSource(t *testing.T) (source, map[tableName]ast.Node) {
	functions, entries := source{}, map[tableName]ast.Node{}
	paths, _ := filepath.Glob("*.go")
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				name := n.Name.Name
				if n.Recv != nil {
					name = "." + name
				}
				functions[name] = append(functions[name], n.Body)
			case *ast.ValueSpec:
				if n.Names[0].Name != "fills" {
					break
				}
				schemas := map[string]string{"Schema": Schema, "ImplicitSchema": ImplicitSchema, "informationSchema": informationSchema}
				for _, element := range n.Values[0].(*ast.CompositeLit).Elts {
					schema := element.(*ast.KeyValueExpr)
					for _, element := range schema.Value.(*ast.CompositeLit).Elts {
						entry := element.(*ast.KeyValueExpr)
						entries[tableName{schemas[schema.Key.(*ast.Ident).Name], literal(entry.Key)}] = entry.Value
					}
				}
			}
			return true
		})
	}
	return functions, entries
}

func literal(e ast.Expr) string {
	if l, ok := e.(*ast.BasicLit); ok {
		text, _ := strconv.Unquote(l.Value)
		return text
	}
	return "(not a literal)"
}

// columnsSet returns the names that reach rows.set from a node, or from any function that the node mentions.
func (s source) columnsSet(root ast.Node) map[string]bool {
	columns, unvisited := map[string]bool{}, maps.Clone(s)
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		var name string
		switch n := n.(type) {
		case *ast.SelectorExpr: // A field may have the name of a function.
			ast.Inspect(n.X, visit)
			return false
		case *ast.Ident:
			name = n.Name
		case *ast.CallExpr:
			if method, ok := n.Fun.(*ast.SelectorExpr); ok {
				if name = "." + method.Sel.Name; name == ".set" || name == ".setText" {
					columns[literal(n.Args[0])] = true
					delete(unvisited, ".setText") // It passes its column on to set.
				}
			}
		}
		bodies := unvisited[name]
		delete(unvisited, name)
		for _, body := range bodies {
			ast.Inspect(body, visit)
		}
		return true
	}
	ast.Inspect(root, visit)
	return columns
}

// This test reads the source, so it also covers the branches that no test's data reaches.
func TestFillsMatchLayouts(t *testing.T) {
	functions, entries := parseSource(t)
	for name, entry := range entries {
		set := functions.columnsSet(entry)
		for _, postgreSQL := range []bool{false, true} {
			l := layoutOf(postgreSQL, name)
			if l == nil {
				if postgreSQL {
					t.Errorf("%v has a fill function and no layout", name)
				}
				continue
			}
			for column := range set {
				if _, ok := l.columns[column]; !ok {
					t.Errorf("%v has no column %s", name, column)
				}
			}
			for i, c := range l.descriptor.Columns {
				if l.defaults[i] == (required{}) && !set[c.Name] {
					t.Errorf("nothing sets the column %s of %v", c.Name, name)
				}
			}
		}
	}
}

func TestOnlyEmptyTablesLackAFill(t *testing.T) {
	for _, name := range layouts().names {
		text, _ := layoutFiles.ReadFile("layouts/" + name.schema + ".empty.txt")
		lines := strings.ReplaceAll("\n"+string(text), " ", "\n")
		if empty, filled := strings.Contains("\n"+lines, "\n\n"+name.name+"\n"), fills[name.schema][name.name] != nil; empty == filled {
			t.Errorf("%v: declared as empty: %t, has a fill function: %t", name, empty, filled)
		}
	}
}

func TestRowsRefuseMisspeltAndMissingColumns(t *testing.T) {
	for want, fill := range map[string]func(*rows){
		"there is no column is_caled":   func(r *rows) { r.row().set("last_value", 1).set("is_called", true).set("is_caled", true) },
		"no value for column is_called": func(r *rows) { r.row().set("last_value", 1).set("is_called", true).row().set("last_value", 2) },
	} {
		r := newRows(sequenceLayout, false, sequenceLayout.allColumns())
		fill(r)
		if _, err := r.batch(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
