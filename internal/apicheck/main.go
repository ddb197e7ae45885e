// Command apicheck compares the exported Go API of two copies of the module.
// It fails if a program written against the first might not compile against
// the second. `make apidiff` runs it.
//
// The comparison is apidiff's. The apidiff command reports every type that
// became an alias as changed, and then skips its fields and methods. This
// command resolves such aliases first.
package main

import (
	"fmt"
	"go/types"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: apicheck RELEASED_DIR CURRENT_DIR")
	}
	changes, err := incompatibleChanges(os.Args[1], os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	if len(changes) > 0 {
		log.Fatalf("incompatible changes:\n%s", strings.Join(changes, "\n"))
	}
	fmt.Println("The Go API is compatible with the release.")
}

func incompatibleChanges(releasedDir, currentDir string) ([]string, error) {
	released, err := load(releasedDir)
	if err != nil {
		return nil, err
	}
	current, err := load(currentDir)
	if err != nil {
		return nil, err
	}
	for _, before := range released.Packages {
		for _, after := range current.Packages {
			if before.Path() == after.Path() {
				resolveAliases(before, after)
			}
		}
	}
	var changes []string
	for _, c := range apidiff.ModuleChanges(released, current).Changes {
		if !c.Compatible {
			changes = append(changes, c.Message)
		}
	}
	slices.Sort(changes)
	return changes, nil
}

// load returns the packages in dir that another module can import.
func load(dir string) (*apidiff.Module, error) {
	config := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports}
	loaded, err := packages.Load(config, "./...")
	if err != nil {
		return nil, err
	}
	if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		return nil, fmt.Errorf("cannot load the packages in %s", dir)
	}
	module := &apidiff.Module{Path: "skein"}
	for _, p := range loaded {
		if p.Name != "main" && !isInternal(p.Types) {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module, nil
}

func isInternal(p *types.Package) bool {
	return p != nil && strings.Contains(p.Path(), "/internal/")
}

// resolveAliases finds the types that before defines and that after aliases
// from an internal package. It relabels each as if after defined it.
func resolveAliases(before, after *types.Package) {
	for _, name := range before.Scope().Names() {
		defined, _ := before.Scope().Lookup(name).(*types.TypeName)
		alias, _ := after.Scope().Lookup(name).(*types.TypeName)
		if defined == nil || defined.IsAlias() || alias == nil {
			continue
		}
		if target, ok := types.Unalias(alias.Type()).(*types.Named); ok && isInternal(target.Obj().Pkg()) {
			relabel(target, after, name)
		}
	}
}

// relabel assigns a type to another package. Its methods go with it, because an
// unexported method satisfies only the interfaces of its own package.
func relabel(t *types.Named, pkg *types.Package, name string) {
	methods := t.Methods()
	if i, ok := t.Underlying().(*types.Interface); ok {
		methods = i.ExplicitMethods()
	}
	for m := range methods {
		*m = *types.NewFunc(m.Pos(), pkg, m.Name(), m.Signature())
	}
	*t.Obj() = *types.NewTypeName(t.Obj().Pos(), pkg, name, t)
}
