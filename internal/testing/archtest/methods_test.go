package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// maxMethods bounds the methods that a type declares. Promoted methods count too, except for largeTypes.
const maxMethods = 60

// largeTypes lists the types that exceed maxMethods through their embedded fields, with the most methods that each may have.
// Do not split a type only to keep it out of this list.
var largeTypes = map[string]struct {
	methods int
	reason  string
}{
	"cmd/skein/internal/backup.restore":          {65, "embeds the selection of what to restore"},
	"cmd/skein/internal/mirror.coordinator":      {70, "embeds the session of both servers"},
	"cmd/skein/internal/mirror.follower":         {70, "embeds the session, the decoder and the cursor of one stream"},
	"cmd/skein/internal/mirror.planner":          {80, "is one phase of the coordinator, which it embeds"},
	"cmd/skein/internal/mirror.store":            {70, "adds the stored state to a connection to Skein"},
	"consensus.schedulerHost":                    {65, "embeds the Host that it adapts"},
	"gateway/internal/compiler.alteredCatalog":   {80, "overrides a few methods of bindCatalog"},
	"gateway/internal/compiler.bindCatalog":      {80, "combines one part per subject into the single Catalog that the released API takes"},
	"gateway/internal/flightserver.sqlService":   {85, "combines one part per subject into the single server that Flight SQL takes"},
	"gateway/internal/statement.restoration":     {70, "is one attempt of a statement, and embeds its Executor"},
	"gateway/internal/tablewrite.Writer":         {85, "embeds the layout of its table"},
	"gateway/system.healthChecker":               {75, "embeds the State that it reads"},
	"gateway/system.dependencies":                {75, "embeds the State that it reads"},
	"internal/testing/simulation.simulation":     {65, "embeds its scheduler"},
	"internal/testing/sqldiff.changeGenerator":   {75, "extends generator for one subject"},
	"internal/testing/sqldiff.functionGenerator": {75, "extends generator for one subject"},
	"internal/testing/sqldiff.generator":         {70, "embeds the generator of data"},
	"sql/bind.binder":                            {135, "adds the statements to the binder of queries"},
	"sql/bind.ddlBinder":                         {75, "embeds syntax.Reporter, to build errors"},
	"sql/bind.insertion":                         {150, "adds the state of one INSERT to binder"},
	"sql/bind.merging":                           {145, "adds the state of one MERGE to binder"},
	"sql/bind.resultBinder":                      {80, "extends the binder of queries for one subject"},
	"sql/internal/decorrelate.domain":            {80, "adds the state of one rewrite to Decorrelator"},
	"sql/internal/decorrelate.fromList":          {65, "adds the state of one rewrite to Decorrelator"},
	"sql/internal/funcdef.Binder":                {90, "extends the binder of queries for one subject"},
	"sql/internal/infobind.Binder":               {65, "embeds syntax.Reporter, to build errors"},
	"sql/internal/querybind.Binder":              {75, "embeds syntax.Reporter, to build errors"},
	"sql/internal/querybind.ExprBinder":          {85, "embeds syntax.Reporter, to build errors"},
	"sql/internal/querybind.inliner":             {90, "extends the binder of queries for one subject"},
	"sql/internal/querybind.pivotBinder":         {70, "extends Selection for one subject"},
	"sql/internal/tabledef.alterer":              {155, "adds the state of one ALTER TABLE to creation"},
	"sql/internal/tabledef.creation":             {110, "adds the state of one table's definition to Binder"},
	"sql/internal/tabledef.restorer":             {125, "adds the state of one RESTORE TABLE to creation"},
}

// declaredType has the names of a type's own methods, and the types whose methods it gains.
type declaredType struct {
	methods, embedded []string
	alias             bool
}

// declaredTypes returns the module's types by names such as "gateway.Server".
func declaredTypes(t *testing.T) map[string]declaredType {
	all := map[string]declaredType{}
	eachSourceFile(t, func(pkg string, file *ast.File, _ func(ast.Node) token.Position) {
		qualified := func(e ast.Expr) string {
			name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(e), "*"), "[")
			for _, i := range file.Imports {
				imported := strings.Trim(i.Path.Value, `"`)
				local := path.Base(imported)
				if i.Name != nil {
					local = i.Name.Name
				}
				if rest, ok := strings.CutPrefix(name, local+"."); ok {
					return strings.TrimPrefix(imported, module+"/") + "." + rest
				}
			}
			return pkg + "." + name
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv != nil {
					name := qualified(n.Recv.List[0].Type)
					d := all[name]
					d.methods = append(d.methods, n.Name.Name)
					all[name] = d
				}
				return false
			case *ast.TypeSpec:
				d := all[qualified(n.Name)]
				if d.alias = n.Assign.IsValid(); d.alias {
					d.embedded = []string{qualified(n.Type)}
				}
				var fields []*ast.Field
				i, isInterface := n.Type.(*ast.InterfaceType)
				if s, ok := n.Type.(*ast.StructType); ok {
					fields = s.Fields.List
				} else if isInterface {
					fields = i.Methods.List
				}
				for _, f := range fields {
					if f.Names == nil {
						d.embedded = append(d.embedded, qualified(f.Type))
					} else if isInterface {
						d.methods = append(d.methods, f.Names[0].Name)
					}
				}
				all[qualified(n.Name)] = d
			}
			return true
		})
	})
	return all
}

// countMethods counts the distinct names of a type's own and promoted methods. Generated types and the types
// of other modules contribute none.
func countMethods(all map[string]declaredType, name string) int {
	methods := map[string]bool{}
	for reached, i := []string{name}, 0; i < len(reached); i++ {
		for _, m := range all[reached[i]].methods {
			methods[m] = true
		}
		for _, e := range all[reached[i]].embedded {
			if !slices.Contains(reached, e) {
				reached = append(reached, e)
			}
		}
	}
	return len(methods)
}

func TestMethodsPerType(t *testing.T) {
	all := declaredTypes(t)
	if name := "sql/bind.binder"; countMethods(all, name) <= len(all[name].methods) {
		t.Fatal("no promoted methods were counted")
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		own, n := len(all[name].methods), countMethods(all, name)
		switch listed, excepted := largeTypes[name]; {
		case own > maxMethods:
			t.Errorf("%s declares %d methods, the limit is %d: give one of its subjects a type of its own", name, own, maxMethods)
		case !excepted && n > maxMethods && !all[name].alias:
			t.Errorf("%s has %d methods with promoted ones, the limit is %d: name an embedded field, or give a reason in largeTypes", name, n, maxMethods)
		case excepted && n > listed.methods:
			t.Errorf("%s has %d methods with promoted ones, and largeTypes allows %d", name, n, listed.methods)
		}
	}
	for name, listed := range largeTypes {
		if listed.reason == "" {
			t.Errorf("largeTypes gives no reason for %s", name)
		}
		if n := countMethods(all, name); n <= maxMethods {
			t.Errorf("remove %s from largeTypes: it has %d methods", name, n)
		}
	}
}
