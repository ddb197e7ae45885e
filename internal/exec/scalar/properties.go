package scalar

// Properties is a set of facts about a function that the planner relies on. A function declares them in
// Function.Properties, joined by |. A property holds for the name, and so for the overloads of all its declarations.
//
// A function that needs the session must say so. Any other property is optional: without it, the planner only
// misses an optimization. A wrong one gives wrong results. Adding one to an existing function changes plans.
type Properties uint64

const (
	// These bits are the parts of IsVolatile, IsNeverNull, UsesSession and the others at the end of this file.
	volatileBit Properties = 1 << iota
	sessionBit
	effectBit
	stateBit
	othersBit
	neverNullBit

	// NULLs. Function.NeverNull, NonStrict and MayBeNull describe the kernel. These tell the planner more.

	// PropagatesNulls says that the result is NULL if any argument is. A filter on such a call rejects the rows that
	// an outer join adds, so the join can become an inner join. The planner does not assume this of every strict kernel.
	PropagatesNulls
	// NullOnlyIfAllNull says that the result is NULL only if all arguments are, as for coalesce.
	NullOnlyIfAllNull
	// NullableAfterRewrite hides Function.NeverNull from the planner. A call then counts as nullable when a rewrite
	// makes an argument nullable. It keeps the result schemas of released functions. A new function does not need it.
	NullableAfterRewrite

	// Errors. A call that may fail must not run on rows that the query would have removed before it, which limits how far
	// the planner moves it. By default a call may fail. Limits on memory and size do not count as failures.

	// NeverFails says that no argument raises a data error. Function.Total is a weaker promise, to the evaluator.
	NeverFails
	// FirstArgumentNeverFails says that only the other arguments can be invalid, such as the pattern of LIKE.
	// A call cannot fail for some rows alone if those are the same for all rows.
	FirstArgumentNeverFails
	// UnaryNeverFails is NeverFails for calls with one argument.
	UnaryNeverFails
	// FloatNeverFails is NeverFails for calls whose only argument is a float.
	FloatNeverFails
	// OftenFails says that ordinary values raise errors, because the function parses text or divides. The planner
	// restricts the join order for such a call. An overflow is too rare to count.
	OftenFails
	// Leakproof says that a call raises no error of any class, not even for a limit, and has no effect. It may
	// therefore run on rows that a policy or a security barrier hides.
	Leakproof
	// LeakproofComparison is Leakproof unless an argument is nested or JSON, which a comparison takes apart.
	LeakproofComparison

	// Monotonicity. A scan knows the least and the greatest value of a column in each block and tablet. To skip them for
	// a condition such as floor(x) = 3, it must know where the function has its extremes. Package monotonic then runs the
	// kernel on those points. These properties apply to calls in which one number, date or timestamp varies, and
	// the other arguments are constants.
	// A rollup may compute its period with a function from times to times that is Increasing or BucketsTime.

	// Increasing says that in a call with one argument, a greater argument never gives a smaller result.
	Increasing
	// IncreasingInFirst is Increasing for the first argument of a call with any number of arguments.
	IncreasingInFirst
	// IncreasingInexactly is Increasing for a function from numbers to floats or numerics whose last digits may be out
	// of order, such as ln.
	IncreasingInexactly
	// TurnsAtZero says that the result decreases up to an argument of 0, and increases from there, as for abs.
	TurnsAtZero
	// BucketsTime says that the function rounds its second argument down to a period that the first one gives.
	// A third argument is an origin, an offset or a time zone.
	BucketsTime
	// PrunesFiles lets package zonemap skip parts of data files too. It applies to calls on a date or timestamp
	// without a zone argument, of a function that is Increasing, ExtractsField, or BucketsTime with a text as the period.
	PrunesFiles

	// The remaining kinds of monotonicity depend on the meaning of the arguments. Each has a rule in package monotonic
	// that knows the operators, fields or formats involved. Read that rule before you give one to another function.

	// Arithmetic marks a sum, difference, product or quotient of numbers.
	Arithmetic
	// ShiftsTime marks a sum or difference with a date or timestamp.
	ShiftsTime
	// ConvertsZone marks the conversion of the second argument to or from the time zone in the first.
	ConvertsZone
	// CountsPeriods marks a function of a unit, a start, an end and an optional time zone.
	CountsPeriods
	// ExtractsField marks a function that returns the field of its second argument that the first one names.
	ExtractsField
	// RepeatingField marks a function that has the name of the field that it returns, if that field starts again in each
	// period, as the month does in each year.
	RepeatingField
	// FormatsTime marks a function that prints a time by a format, with an optional time zone as the third argument.
	FormatsTime
	// PrintsTime marks a function that prints a time in ISO format, in the time zone of the second argument.
	PrintsTime
)

// These properties repeat fields of Function for the planner. Set the fields instead.
const (
	// IsVolatile says that Function.Volatility is Volatile. The planner never duplicates, moves or folds such a call.
	IsVolatile = volatileBit
	// IsNeverNull says that all declarations of the name set Function.NeverNull, and none NullableAfterRewrite.
	IsNeverNull = neverNullBit
)

// These properties say what a function does beyond computing its result. Each includes those before it.
// Such a function must be declared Volatile too.
const (
	// UsesSession says that the kernel needs the client's session, so the call runs on the gateway.
	UsesSession = IsVolatile | sessionBit
	// HasEffect says that the function is called for its effect, as pg_sleep is. It runs even if nothing reads its result.
	HasEffect = UsesSession | effectBit
	// ChangesState says that it changes a setting, a sequence, a lock or another session, so its statement is not retried.
	ChangesState = HasEffect | stateBit
	// AffectsOthers says that it takes or releases an advisory lock, or signals a session. It must not run for a row
	// that the query does not need.
	AffectsOthers = ChangesState | othersBit
)

// Has reports whether p includes all the wanted properties.
func (p Properties) Has(wanted Properties) bool { return p&wanted == wanted }

// With adds properties to a declaration that a helper has built, and returns it.
func (f *Function) With(p Properties) *Function {
	f.Properties |= p
	return f
}
