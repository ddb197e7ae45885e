package archtest

import (
	"slices"
	"testing"
)

// A program that imports only the planner must know the properties of every function.
func TestPlannerImportsAllFunctionFamilies(t *testing.T) {
	const registry = module + "/internal/exec/scalar"
	all := packages(t)
	imported := all[registry+"/families"].Deps
	for path := range all {
		isFamily := within(path, registry) && path != registry+"/families" && !isSupport(path)
		if isFamily && !slices.Contains(imported, path) {
			t.Errorf("package families does not import %s", path)
		}
	}
	if !slices.Contains(all[module+"/planner"].Imports, registry+"/families") {
		t.Error("the planner does not import package families")
	}
}
