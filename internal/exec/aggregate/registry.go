package aggregate

import (
	"cmp"
	"iter"
	"maps"
)

// registry maps names and aliases to functions. It does not change after initialization.
var registry = map[string]*Func{}

// unknown is the result of Get for a name that is not registered.
var unknown Func

// register adds a function. Call it from init.
func register(f Func) {
	for _, name := range append([]string{f.Name}, f.Aliases...) {
		if registry[name] != nil {
			panic("aggregate: " + name + " is registered twice")
		}
		registry[name] = &f
	}
	if f.New != nil && !f.OrderSensitive && !f.KeepsNulls {
		addPhases(&f)
	}
}

// All yields each name and alias with its function.
func All() iter.Seq2[string, *Func] { return maps.All(registry) }

// Resolve returns the function with a SQL name or alias.
func Resolve(name string) (*Func, bool) {
	if f := registry[name]; f != nil && !f.Internal {
		return f, true
	}
	return nil, false
}

// Get returns the function that a plan names. For an alias or an unknown name it returns
// a zero Func, so that callers can read properties before the plan is validated.
func Get[S ~string](name S) *Func {
	if f := registry[string(name)]; f != nil && f.Name == string(name) {
		return f
	}
	return cmp.Or(phaseFuncs[string(name)], &unknown)
}
