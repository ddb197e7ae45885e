package scalar

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
)

// Volatility says when a function may be evaluated ahead of execution.
type Volatility string

// Immutable functions always give the same result for the same arguments and
// are folded over constants; Stable ones give the same result within one
// statement; Volatile ones are evaluated for every row, see planner.Volatile.
const (
	Immutable Volatility = "immutable"
	Stable    Volatility = "stable"
	Volatile  Volatility = "volatile"
)

// Function declares a function or operator. By default it is immutable, may fail, and
// returns NULL exactly when an argument is NULL.
//
// Several declarations may have one name. NonStrict, NeverNull, MayBeNull and Total
// apply to the overloads of their own declaration. Infix and Volatility are those of
// the first declaration. Properties of all declarations add up.
type Function struct {
	Name    string
	Aliases []string
	Doc     string
	// Infix operators are documented with the symbol between the operands.
	Infix bool
	// NonStrict kernels receive NULL arguments and set the result's validity.
	NonStrict bool
	// NeverNull functions return a value whatever their arguments are. Set NonStrict too, if there are any.
	NeverNull bool
	// MayBeNull kernels are strict, but may clear further bits of Frame.WritableValid.
	MayBeNull bool
	// Volatility is Immutable by default. A Volatile function that needs the session also declares UsesSession.
	Volatility Volatility
	// Properties tells the planner about effects, NULLs, errors and monotonicity. properties.go documents each.
	Properties Properties
	// AliasProperties are the optional properties of a call by an alias. The binder puts the canonical name into plans,
	// so they matter only for plans that a Go program builds.
	AliasProperties Properties
	// SetReturning kernels return the list of the result rows for each input row. The
	// fields of a struct element become columns in FROM.
	SetReturning bool
	// SetColumn names the only column of a set in FROM. By default the alias names it.
	SetColumn string
	// Internal functions implement syntax. SQL text cannot name them, and the binder
	// determines their result types.
	Internal bool
	// Total kernels fail seldom or never, so they may run on every entry of a dictionary.
	Total bool
	// Gate, unless 0, makes the binder refuse the declaration's overloads while nodes of the last release may run.
	Gate compat.Gate
	// ReadsReals says that the kernel also takes a list of reals for a list of doubles, so the evaluator skips that cast.
	ReadsReals bool
	Overloads  []Overload
}

// Overload is one signature of a function.
type Overload struct {
	Params []Kind
	// Variadic repeats the last parameter one or more times.
	Variadic bool
	// Names has one name for each parameter, if calls may use named arguments.
	Names []string
	// Defaults has the text of the default values of the last parameters. The binder
	// supplies them, so the kernel always gets all arguments.
	Defaults []string
	// Match, if set, replaces the matching by Params, which then only count and document
	// the parameters. It gets public types, with catalog.Null for untyped literals. It
	// returns the types to cast the arguments to, or nil if the overload does not apply.
	// It must accept its own result unchanged.
	Match  func(args []arrow.DataType) []arrow.DataType
	Result ResultRule
	// Make creates the kernel of one call site.
	Make func(site *kernel.CallSite) (kernel.Func, error)
	// Comparer is set for comparison operators that can filter rows directly.
	Comparer func(site *kernel.CallSite) (kernel.Comparer, error)
	// Masker is set for other tests that can run on all rows at once. All call sites share it.
	Masker kernel.Masker
	// Costly kernels take longer for a row than a lookup in a hash table. The evaluator computes
	// them once for each value of their only varying argument, as it does all that return text.
	Costly bool
	// Keys, if set, tells which values of that argument have equal results. It may return nil.
	Keys func(site *kernel.CallSite) kernel.KeyFunc

	decl *Function // the declaration that added the overload
}

// Family is a package that adds overloads to names that others declare too. The order of overloads decides ties and
// shows in hints, but Go initializes packages in an order that depends on the whole program. These constants fix it.
type Family int

// The families that call Extend, in the order of their overloads. Add a new one after TimeFamily.
const (
	ArrayFamily Family = iota
	MathFamily
	NetworkFamily
	RegexFamily
	TextFamily
	ListFamily
	JSONFamily
	TimeFamily
	familyCount
)

var (
	registered []*Function
	extensions [familyCount][]*Function
)

// declarations returns all declarations, in the order of their overloads.
func declarations() []*Function { return slices.Concat(registered, slices.Concat(extensions[:]...)) }

// Register adds functions to the registry. Call it from an init function. Among
// overloads that match equally well, the one registered first is chosen.
func Register(fs ...*Function) {
	checkInTime(fs)
	registered = append(registered, fs...)
}

// Extend is Register for a name that another file declares too. Its overloads and its
// documentation follow those given to Register, in any order of initialization.
func Extend(from Family, fs ...*Function) {
	checkInTime(fs)
	extensions[from] = append(extensions[from], fs...)
}

// functions maps canonical names and aliases to their merged declarations. It must not
// be called during package initialization.
var functions = sync.OnceValue(func() map[string]*Function {
	all := make(map[string]*Function)
	for _, decl := range declarations() {
		f := all[decl.Name]
		if f == nil {
			first := *decl
			f = &first
			f.Aliases, f.Doc, f.Overloads = nil, "", nil
			f.Volatility = cmp.Or(f.Volatility, Immutable)
			all[f.Name] = f
		}
		f.Doc = strings.TrimSpace(f.Doc + " " + decl.Doc)
		for _, o := range decl.Overloads {
			o.decl = decl
			f.Overloads = append(f.Overloads, o)
		}
		for _, alias := range decl.Aliases {
			if all[alias] != nil {
				panic("scalar: the alias " + alias + " is already registered")
			}
			all[alias], f.Aliases = f, append(f.Aliases, alias)
		}
	}
	return all
})

// Names lists the canonical names and the aliases, sorted.
func Names() []string {
	names := make([]string, 0, len(functions()))
	for n, f := range functions() {
		if !f.Internal {
			names = append(names, n)
		}
	}
	slices.Sort(names)
	return names
}

// Lookup returns the function with the given name or alias, or nil.
func Lookup(name string) *Function { return functions()[name] }
