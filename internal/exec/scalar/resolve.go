package scalar

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// Signature is one function or operator resolved for the types of its
// arguments. All types are public SQL types.
type Signature struct {
	// Name is the canonical name, to be used as planner.Call.Func.
	Name string
	// Args are the types the arguments must be cast to, one per argument. A
	// nil entry never occurs; an argument of any type keeps its own.
	Args []arrow.DataType
	// Result is the type of the result.
	Result arrow.DataType
	// Strict functions return NULL when, and only when, an argument is NULL.
	Strict bool
	// NeverNull functions do not return NULL whatever the arguments.
	NeverNull  bool
	Volatility Volatility
	// Gate, unless 0, must be open before a plan or a definition may have the call.
	Gate compat.Gate
}

// Nullable reports whether the result may be NULL, given which arguments may.
func (s Signature) Nullable(args ...bool) bool {
	return !s.NeverNull && (!s.Strict || slices.Contains(args, true))
}

// Resolve finds the overload of a function or operator for arguments of
// the given public types; catalog.Null stands for an untyped NULL or string
// literal and matches anything. As in PostgreSQL the overload with the most
// exact matches wins, then the one with the cheapest implicit casts.
//
// It fails with SQLSTATE 42883 when nothing fits (a similar name is hinted),
// and with 42725 when untyped arguments leave the choice open.
func Resolve(name string, args []arrow.DataType) (Signature, error) {
	f := functions()[name]
	if f == nil || f.Internal {
		return Signature{}, Undefined(name, args).WithHint("%s", nameHint(name))
	}
	return f.Resolve(args)
}

// Resolve is the package's Resolve for a known function, which may be Internal.
func (f *Function) Resolve(args []arrow.DataType) (Signature, error) {
	o, types, err := f.choose(args)
	if err != nil {
		return Signature{}, err
	}
	result, err := o.Result.Of(types)
	if err != nil {
		return Signature{}, err
	}
	return Signature{
		Name: f.Name, Args: types, Result: result, Gate: o.decl.Gate,
		Strict: !o.decl.NonStrict && !o.decl.MayBeNull, NeverNull: o.decl.NeverNull, Volatility: f.Volatility,
	}, nil
}

// choose picks the overload and the types its arguments take.
func (f *Function) choose(args []arrow.DataType) (*Overload, []arrow.DataType, error) {
	var best *Overload
	var bestTypes []arrow.DataType
	bestScore := matchScore{exact: -1}
	tied := false
	arity := false
	for i := range f.Overloads {
		o := &f.Overloads[i]
		if !o.takes(len(args)) {
			continue
		}
		arity = true
		types, score, ok := o.match(args)
		if !ok {
			continue
		}
		switch score.compare(bestScore) {
		case 1:
			best, bestTypes, bestScore, tied = o, types, score, false
		case 0:
			tied = true
		}
	}
	switch {
	case best == nil && !arity:
		return nil, nil, Undefined(f.Name, args).WithHint("Accepted: %s.", f.forms())
	case best == nil:
		return nil, nil, Undefined(f.Name, args).WithHint("Accepted: %s. You might need to add explicit type casts.", f.forms())
	case tied && onlyUnknown(args):
		return nil, nil, sqlstate.New(sqlstate.AmbiguousFunction, "%s is not unique", callText(f.Name, args)).
			WithHint("Add explicit type casts to choose one of: %s.", f.forms())
	}
	return best, bestTypes, nil
}

func onlyUnknown(args []arrow.DataType) bool {
	for _, a := range args {
		if a.ID() != arrow.NULL {
			return false
		}
	}
	return true
}

func (f *Function) forms() string {
	forms := make([]string, len(f.Overloads))
	for i := range f.Overloads {
		forms[i] = f.spell(&f.Overloads[i])
	}
	return strings.Join(forms, "; ")
}

func (o *Overload) takes(n int) bool {
	if o.Variadic {
		return n >= len(o.Params)
	}
	return n == len(o.Params)
}

func (o *Overload) param(i int) Kind {
	return o.Params[min(i, len(o.Params)-1)]
}

// matchScore ranks the ways of matching arguments.
type matchScore struct {
	exact int
	cost  int
}

func (s matchScore) compare(than matchScore) int {
	switch {
	case s.exact > than.exact, s.exact == than.exact && s.cost < than.cost:
		return 1
	case s == than:
		return 0
	}
	return -1
}

// match converts the argument types to what the overload takes.
func (o *Overload) match(args []arrow.DataType) ([]arrow.DataType, matchScore, bool) {
	if o.Match != nil {
		types := o.Match(args)
		return types, scoreOf(args, types), types != nil
	}
	types := make([]arrow.DataType, len(args))
	var score matchScore
	var unified []int // arguments that share one type
	for i, a := range args {
		p := o.param(i)
		if p.unifies() {
			unified = append(unified, i)
			continue
		}
		t, cost, ok := p.accept(a)
		if !ok {
			return nil, score, false
		}
		types[i] = t
		if cost == 0 {
			score.exact++
		}
		score.cost += cost
	}
	if len(unified) == 0 {
		return types, score, true
	}
	group := make([]arrow.DataType, len(unified))
	for k, i := range unified {
		group[k] = args[i]
	}
	got, ok := o.param(unified[0]).unify(group)
	if !ok {
		return nil, score, false
	}
	for k, i := range unified {
		types[i] = got[k]
		if KindOf(got[k]) == KindOf(args[i]) {
			score.exact++
		} else {
			score.cost++
		}
	}
	return types, score, true
}

// scoreOf ranks the types that a Match function chose.
func scoreOf(args, types []arrow.DataType) (score matchScore) {
	for i, t := range types {
		switch {
		case KindOf(args[i]) == Unknown:
			score.cost += unknownCost(KindOf(t))
		case KindOf(args[i]) == KindOf(t):
			score.exact++
		default:
			score.cost++
		}
	}
	return score
}

// Undefined returns the error for a call that no overload accepts.
func Undefined(name string, args []arrow.DataType) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedFunction, "%s does not exist", callText(name, args))
}

func callText(name string, args []arrow.DataType) string {
	names := make([]string, len(args))
	for i, a := range args {
		names[i] = catalog.TypeName(a)
	}
	if strings.ContainsAny(name, "+-*/%<>=|~!^@#&?") {
		if len(args) == 2 {
			return "operator " + names[0] + " " + name + " " + names[1]
		}
		return "operator " + name + " " + strings.Join(names, ", ")
	}
	return "function " + name + "(" + strings.Join(names, ", ") + ")"
}

// vectorFunctions maps the names of pgvector and of DuckDB's fixed arrays to Skein's.
var vectorFunctions = map[string]string{
	"<->": "list_distance", "l2_distance": "list_distance", "array_distance": "list_distance",
	"<=>": "list_cosine_distance", "cosine_distance": "list_cosine_distance", "array_cosine_distance": "list_cosine_distance",
	"<#>": "list_inner_product", "inner_product": "list_inner_product", "array_inner_product": "list_inner_product",
	"array_cosine_similarity": "list_cosine_similarity",
}

// nameHint suggests the nearest function name.
func nameHint(name string) string {
	if own, ok := vectorFunctions[name]; ok {
		return "For vectors, use the function \"" + own + "\"."
	}
	best, distance := "", 3
	for _, n := range Names() {
		if d := levenshtein.ComputeDistance(name, n); d < distance && d < len(name) {
			best, distance = n, d
		}
	}
	if best == "" {
		return "No function of this name is known."
	}
	return "Perhaps you meant the function \"" + best + "\"."
}

// Call is a function bound to one call site.
type Call struct {
	Kernel    kernel.Func     // nil if the result is always NULL: a strict function of an untyped NULL
	Comparer  kernel.Comparer // set for comparison operators, which can filter rows directly
	Masker    kernel.Masker   // set for tests that can run on all rows at once
	NonStrict bool            // the kernel handles NULL arguments and sets the result's validity
	Total     bool            // the kernel may run on unused dictionary entries
	Volatile  bool            // the kernel must run for every row, even with constant arguments
	Costly    bool            // see Overload
	Keys      kernel.KeyFunc  // see Overload; may be nil
}

// Bind chooses the overload for a call site and creates its kernel. The arguments must
// already have the types that Resolve asks for.
func (f *Function) Bind(site *kernel.CallSite) (Call, error) {
	types := make([]arrow.DataType, len(site.Args))
	untypedNull := false
	for i, t := range site.Args {
		types[i] = catalog.PublicType(t)
		untypedNull = untypedNull || t.ID() == arrow.NULL
	}
	o, want, err := f.choose(types)
	if err != nil {
		return Call{}, err
	}
	call := Call{NonStrict: o.decl.NonStrict, Total: o.decl.Total, Volatile: f.Volatility == Volatile, Costly: o.Costly}
	for i := range want {
		if KindOf(want[i]) != KindOf(types[i]) && KindOf(types[i]) != Unknown {
			return call, execerr.Internalf("argument %d of %s has type %s where the function takes %s: a cast is missing", i+1, site.Name, types[i], want[i])
		}
	}
	if untypedNull && !call.NonStrict {
		return call, nil
	}
	call.Kernel, err = o.Make(site)
	if err != nil {
		return call, fmt.Errorf("preparing function %s: %w", site.Name, err)
	}
	if o.Keys != nil {
		call.Keys = o.Keys(site)
	}
	call.Masker = o.Masker
	if o.Comparer != nil {
		call.Comparer, err = o.Comparer(site)
		call.Masker, _ = call.Comparer.(kernel.Masker)
	}
	return call, err
}
