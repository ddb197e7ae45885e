package monotonic

// The tests bind SQL, and the binder imports this package through exec. They are therefore in an external package.
var (
	NewFormula = newFormula
	Variable   = variable
	Call       = call
	Converted  = converted
	Compare    = compare
	ChainOf    = chainOf
)

func (f *formula) Of(values ...any) any { return f.of(values...) }
