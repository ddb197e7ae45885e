package archtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "skein"

type pkg struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	CgoFiles   []string
	Imports    []string
	Deps       []string
}

// listed caches the result of packages.
var listed map[string]pkg

func packages(t *testing.T) map[string]pkg {
	t.Helper()
	if listed != nil {
		return listed
	}
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Dir,GoFiles,CgoFiles,Imports,Deps", "./...")
	cmd.Dir = filepath.Join("..", "..", "..")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v: %s", err, stderr.String())
	}
	all := map[string]pkg{}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			listed = all
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		if len(p.GoFiles)+len(p.CgoFiles) > 0 {
			all[p.ImportPath] = p
		}
	}
}

// within reports whether an import path is prefix or lies below it.
func within(path, prefix string) bool { return strings.HasPrefix(path+"/", prefix+"/") }

// rank returns a package's position in order, or -1.
func rank(path string) int { return slices.Index(order, strings.TrimPrefix(path, module+"/")) }

func isSupport(path string) bool {
	return strings.HasSuffix(path, "test") ||
		slices.ContainsFunc(support, func(dir string) bool { return within(path, module+"/"+dir) })
}

func isForbidden(from, to string) bool {
	for dir, prefixes := range forbidden {
		if within(from, module+"/"+dir) && slices.ContainsFunc(prefixes, func(p string) bool { return within(to, p) }) {
			return true
		}
	}
	return false
}

// violation says why from must not import to, "" if it may.
func violation(from, to string) string {
	switch {
	case slices.Contains(protocolNeutral, strings.TrimPrefix(from, module+"/")) &&
		slices.ContainsFunc(flightPackages, func(p string) bool { return within(to, p) }):
		return "sessions and statements know no client protocol"
	case !within(to, module) || isSupport(from):
		return ""
	case rank(to) < 0:
		return "order_test.go does not list it as part of the product"
	case rank(to) > rank(from):
		return "it comes later in order_test.go"
	case isForbidden(from, to):
		return "order_test.go forbids it"
	}
	return ""
}

func TestImportsPointDown(t *testing.T) {
	all := packages(t)
	for _, name := range slices.Concat(order, protocolNeutral) {
		if _, ok := all[module+"/"+name]; !ok {
			t.Errorf("order_test.go lists %s, which does not exist", name)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if path == module {
			continue
		}
		if rank(path) < 0 && !isSupport(path) {
			t.Errorf("add %s to order_test.go", path)
			continue
		}
		for _, imported := range all[path].Imports {
			if why := violation(path, imported); why != "" {
				t.Errorf("%s imports %s: %s", path, imported, why)
			}
		}
	}
}

func TestViolation(t *testing.T) {
	for _, tc := range []struct {
		from, to string
		allowed  bool
	}{
		{"skein/gateway", "skein/exec", true},
		{"skein/cmd/skein", "skein/worker", true},
		{"skein/cmd/skein", "skein/cmd/skein/internal/app", true},
		{"skein/exec", "google.golang.org/grpc", true},
		{"skein/gateway", "skein/worker", false},
		{"skein/worker", "skein/gateway", false},
		{"skein/planner", "skein/exec", false},
		{"skein/sqlstate", "skein/catalog", false},
		{"skein/gateway", "skein/cmd/skein", false},
		{"skein/gateway", "skein/internal/testing/archtest", false},
		{"skein/cmd/skein", "skein/internal/testing/archtest", false},
		{"skein/cmd/skein/internal/app", "skein/internal/base/certfiles", true},
		{"skein/consensus", "skein/cmd/skein/internal/console", false},
		{"skein/internal/exec/sorting", "skein/merge", true},
		{"skein/internal/exec/kernel", "skein/planner", false},
		{"skein/gateway/internal/txn", "skein/gateway/internal/coordinator", false},
		{"skein/exec", "skein/internal/exec/exectest", false},
		{"skein/gateway", "skein/utils", false},
		{"skein/gateway/internal/engine", "skein/flightproto", true},
		{"skein/gateway/internal/engine", "google.golang.org/grpc/metadata", false},
		{"skein/gateway/internal/statement", "github.com/apache/arrow-go/v18/arrow/flight/flightsql", false},
		{"skein/gateway/internal/sessionctx", "skein/gateway/internal/callheader", false},
	} {
		if got := violation(tc.from, tc.to) == ""; got != tc.allowed {
			t.Errorf("%s importing %s: allowed is %t, want %t", tc.from, tc.to, got, tc.allowed)
		}
	}
}

func TestForbiddenDependencies(t *testing.T) {
	all := packages(t)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		for _, dep := range all[path].Deps {
			if isForbidden(path, dep) && !within(path, module+"/internal/testing") {
				t.Errorf("%s depends on %s", path, dep)
			}
		}
	}
}

// TestPackageComments holds every package to one comment, in doc.go where
// there are several files.
func TestPackageComments(t *testing.T) {
	all := packages(t)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		p := all[path]
		if path == module || strings.HasSuffix(path, "/pb") { // generated, or no package of the program
			continue
		}
		var commented []string
		for _, name := range append(slices.Clone(p.GoFiles), p.CgoFiles...) {
			file := filepath.Join(p.Dir, name)
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
			if err != nil {
				t.Error(err)
				continue
			}
			if isPackageComment(parsed) {
				commented = append(commented, name)
			}
		}
		if len(commented) != 1 {
			t.Errorf("%s has %d package comments, want 1: %v", path, len(commented), commented)
		}
	}
}

func isPackageComment(f *ast.File) bool {
	return f.Doc != nil && (strings.HasPrefix(f.Doc.Text(), "Package "+f.Name.Name+" ") ||
		f.Name.Name == "main" && strings.HasPrefix(f.Doc.Text(), "Command "))
}
