package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/internal/semantics"
)

// recordedGates returns where each package names the gates whose versions definitions record.
func recordedGates(t *testing.T) map[string]map[string]token.Position {
	recorded := map[string]bool{}
	eachSourceFile(t, func(pkg string, file *ast.File, _ func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			if v, ok := n.(*ast.ValueSpec); ok && pkg == "internal/base/compat" && v.Type != nil && types.ExprString(v.Type) == "Gate" {
				version, _ := strconv.Atoi(types.ExprString(v.Values[0]))
				recorded["compat."+v.Names[0].Name] = version >= semantics.FirstRecording
			}
			return true
		})
	})
	if !recorded["compat.Rehearsal"] {
		t.Fatal("the declarations of the gates were not found")
	}
	named := map[string]map[string]token.Position{}
	eachSourceFile(t, func(pkg string, file *ast.File, at func(ast.Node) token.Position) {
		if named[pkg] == nil {
			named[pkg] = map[string]token.Position{}
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok && recorded[types.ExprString(s)] {
				named[pkg][types.ExprString(s)] = at(n)
			}
			return true
		})
	})
	return named
}

// A new gated function or option changes no code of backups, restores and archives, because those ask package minversion.
func TestBackupsKnowNoNewGate(t *testing.T) {
	for pkg, gates := range recordedGates(t) {
		if !slices.Contains(strings.Fields("backup backupstore archive replay"), strings.TrimPrefix(pkg, "cmd/skein/internal/")) {
			continue
		}
		for gate, at := range gates {
			t.Errorf("%s names %s: let the definition record its version instead", at, gate)
		}
	}
}

// An option has no text that could record its version.
func TestGatedOptionsHaveAVersion(t *testing.T) {
	named := recordedGates(t)
	for _, pkg := range []string{"sql/internal/tabledef", "gateway/internal/define"} {
		for gate, at := range named[pkg] {
			_, ofOption := named["internal/schema/tableoption"][gate]
			_, ofProperty := named["internal/schema/minversion"][gate]
			if !ofOption && !ofProperty {
				t.Errorf("%s gates a definition by %s: state that gate in package tableoption or minversion", at, gate)
			}
		}
	}
}
