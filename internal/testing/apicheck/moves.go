package main

import "go/types"

// resolveMoves relabels the internal types that a package exposes without a name for them, if they
// have moved. No program can import their package, so only their fields and methods matter.
func resolveMoves(before, after *types.Package) {
	now := exposedTypes(after)
	for name, old := range exposedTypes(before) {
		if now[old.String()] != nil { // It has stayed, although another package may have a type of that name.
			continue
		}
		if moved := now[name]; moved != nil && moved.Obj().Pkg().Path() != old.Obj().Pkg().Path() {
			hidden := "moved" + name // apidiff would look for an exported name in the package's scope.
			relabel(old, before, hidden)
			relabel(moved, after, hidden)
		}
	}
}

// exposedTypes returns the internal types that a program reaches from a package's exported names.
// Each is listed by its plain and by its qualified name.
func exposedTypes(pkg *types.Package) map[string]*types.Named {
	found, seen := map[string]*types.Named{}, map[types.Type]bool{}
	var visit func(types.Type)
	visitExported := func(o types.Object) {
		if o.Exported() {
			visit(o.Type())
		}
	}
	visit = func(t types.Type) {
		if t = types.Unalias(t); seen[t] {
			return
		}
		seen[t] = true
		switch t := t.(type) {
		case *types.Named:
			if isInternal(t.Obj().Pkg()) {
				found[t.Obj().Name()], found[t.String()] = t, t
			} else if t.Obj().Pkg() != pkg {
				return
			}
			for m := range t.Methods() {
				visitExported(m)
			}
			visit(t.Underlying())
		case *types.Struct:
			for f := range t.Fields() {
				visitExported(f)
			}
		case *types.Interface:
			for m := range t.Methods() {
				visitExported(m)
			}
		case *types.Signature:
			visit(t.Params())
			visit(t.Results())
		case *types.Tuple:
			for v := range t.Variables() {
				visit(v.Type())
			}
		case *types.Map:
			visit(t.Key())
			visit(t.Elem())
		case interface{ Elem() types.Type }:
			visit(t.Elem())
		}
	}
	for _, name := range pkg.Scope().Names() {
		visitExported(pkg.Scope().Lookup(name))
	}
	return found
}
