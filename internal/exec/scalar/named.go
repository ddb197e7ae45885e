package scalar

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

// Argument is the source of one parameter's value.
type Argument struct {
	Index   int    // position in the call, or -1 for the default
	Default string // text of the default value
}

// Arrange orders the arguments of a call by parameter, and adds the defaults. names has
// the name of each argument, and "" for the positional ones, which come first. The result
// is nil if the call needs no change.
func Arrange(function string, names []string, types []arrow.DataType) ([]Argument, error) {
	named := len(names) > 0 && names[len(names)-1] != ""
	f := Lookup(function)
	if !named && (f == nil || f.accepts(types)) {
		return nil, nil
	}
	if f == nil {
		return nil, Undefined(function, types).WithHint("%s", nameHint(function))
	}
	for i := range f.Overloads {
		if args := f.Overloads[i].arrange(names, types); args != nil {
			return args, nil
		}
	}
	if !named {
		return nil, nil
	}
	shown := make([]string, len(names))
	for i, name := range names {
		shown[i] = catalog.TypeName(types[i])
		if name != "" {
			shown[i] = name + " => " + shown[i]
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedFunction, "function %s(%s) does not exist", function, strings.Join(shown, ", ")).
		WithHint("Accepted: %s.", f.forms())
}

// accepts reports whether an overload takes the arguments as they are.
func (f *Function) accepts(types []arrow.DataType) bool {
	return slices.ContainsFunc(f.Overloads, func(o Overload) bool {
		if !o.takes(len(types)) {
			return false
		}
		_, _, ok := o.match(types)
		return ok
	})
}

// arrange returns nil if the overload does not take the arguments.
func (o *Overload) arrange(names []string, types []arrow.DataType) []Argument {
	args := make([]Argument, len(o.Params))
	ordered := make([]arrow.DataType, len(o.Params))
	for i, name := range names {
		at := i
		if name != "" {
			at = slices.Index(o.Names, name)
		}
		if at < 0 || at >= len(args) || ordered[at] != nil {
			return nil
		}
		args[at].Index, ordered[at] = i, types[i]
	}
	required := len(o.Params) - len(o.Defaults)
	for at := range args {
		switch {
		case ordered[at] != nil:
		case at < required:
			return nil
		default:
			args[at], ordered[at] = Argument{Index: -1, Default: o.Defaults[at-required]}, catalog.Null
		}
	}
	if _, _, ok := o.match(ordered); !ok {
		return nil
	}
	return args
}
