package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// Func describes an aggregate function. It has either State and New, or Holistic.
//
// A function must ignore the rows whose first argument is NULL, because FILTER makes that
// argument NULL. The exception is KeepsNulls.
type Func struct {
	// Name identifies the function in SQL, in plans and on the wire.
	Name string
	// Aliases are further SQL names.
	Aliases []string
	// Internal means that SQL cannot name the function. The binder chooses it for a form of another one.
	Internal bool
	// Params are the parameters. There is at least one.
	Params []Param
	// Star allows the call name(*), which has no arguments.
	Star bool
	// OrderedSet requires WITHIN GROUP (ORDER BY value). The value is the first parameter,
	// and the direct arguments follow it. The function must be Holistic.
	OrderedSet bool
	// Sorted means that a Holistic function needs its rows sorted by the first argument.
	// With OrderedSet, it makes WITHIN GROUP optional.
	Sorted bool
	// KeepsNulls means that rows count even if their first argument is NULL. In a plan, the
	// condition of FILTER is then one more argument, which the operator applies.
	KeepsNulls bool
	// Result returns the SQL type of the result.
	Result TypeRule
	// Decimal, if not nil, replaces Result under PostgreSQL's numeric rules when the one
	// argument is an integer or a decimal.
	Decimal func(arg arrow.DataType) arrow.DataType

	// ZeroIfEmpty means that the result is a BIGINT that is never NULL, and 0 without
	// input. All other functions return NULL without input.
	ZeroIfEmpty bool
	// PreservesNotNull lets the planner mark the result of a group as NOT NULL if the first
	// argument is.
	PreservesNotNull bool
	// IgnoresDuplicates means that DISTINCT does not change the result.
	IgnoresDuplicates bool
	// OrderSensitive means that the accumulator's result depends on the order of the rows.
	OrderSensitive bool
	// RoundsFloats means that the order of float arguments changes the rounding errors.
	RoundsFloats bool
	// AppliesOrder means that the accumulator follows Input.Order itself, so a call with
	// ORDER BY still has partial states.
	AppliesOrder bool
	// Phases is set for a function that a plan may compute in several phases.
	Phases *Phases
	// Selection is set for an exact quantile.
	Selection *Selection
	// Extremum lets a sliding window use a monotonic queue instead of the accumulator.
	Extremum Extremum
	// Slide computes the frames of a window. A Holistic function needs it, and so does one that is OrderSensitive.
	Slide *Sliding

	// State lists the columns of the partial state. Workers exchange them, so they are
	// part of the wire format.
	State []StateColumn
	// SharedState, if not empty, names the accumulator. In a partial aggregation, calls
	// with the same SharedState and arguments use one accumulator.
	SharedState string
	// LargeState means that a state costs much more to copy and to merge than a row.
	LargeState bool
	// KeepsRows means that a state may hold many rows, so its memory overflows to files where the operator allows it.
	KeepsRows bool
	New       func(Input) (Accumulator, error)

	// Holistic is set for a function that has no partial state.
	Holistic *Holistic
}

// HasFilter reports whether the last of a call's arguments is the condition of FILTER.
func (f *Func) HasFilter(args int) bool { return f.KeepsNulls && args == len(f.Params)+1 }

// Param describes a parameter. The zero value takes any type unchanged.
type Param struct {
	// Accepts reports whether an argument may have a SQL type. Nil accepts all.
	Accepts func(arrow.DataType) bool
	// Type, if not nil, is the type to which the binder converts the argument.
	Type arrow.DataType
	// Untyped is the type of an untyped constant or parameter if Type is nil. The default
	// is text.
	Untyped arrow.DataType
	// Convert, if not nil, maps an accepted type to the one that the function receives.
	Convert func(arrow.DataType) arrow.DataType
	// LikeFirst requires the type of the first argument.
	LikeFirst bool
	// Direct requires one value per group: the argument may read only grouped columns.
	Direct bool
}

var (
	orderedParam  = Param{Accepts: catalog.KeyableType}
	additiveParam = Param{Accepts: isAdditive, Untyped: catalog.Double, Convert: timeToInterval}
	doubleParam   = Param{Accepts: isNumeric, Type: catalog.Double}
	booleanParam  = exactParam(catalog.Boolean)
)

func exactParam(want arrow.DataType) Param {
	return Param{Accepts: func(dt arrow.DataType) bool { return dt.ID() == want.ID() }, Type: want}
}

func isNumeric(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DECIMAL128, arrow.FLOAT32, arrow.FLOAT64:
		return true
	}
	return coltype.IsNumeric(dt)
}

func isInterval(dt arrow.DataType) bool { return dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO }

func isAdditive(dt arrow.DataType) bool { return isNumeric(dt) || isInterval(timeToInterval(dt)) }

func timeToInterval(dt arrow.DataType) arrow.DataType {
	if dt.ID() == arrow.TIME64 {
		return catalog.Interval
	}
	return dt
}

func isInstant(dt arrow.DataType) bool {
	return dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIME64 || dt.ID() == arrow.TIMESTAMP
}

func widenReal(dt arrow.DataType) arrow.DataType {
	if dt.ID() == arrow.FLOAT32 {
		return catalog.Double
	}
	return dt
}

// TypeRule derives a SQL type from the SQL types of the converted arguments.
type TypeRule func(args []arrow.DataType) arrow.DataType

func always(dt arrow.DataType) TypeRule {
	return func([]arrow.DataType) arrow.DataType { return dt }
}

func firstArg(args []arrow.DataType) arrow.DataType { return args[0] }

// StateColumn is one column of a partial state.
type StateColumn struct {
	Suffix   string   // appended to the column's name in plans
	Type     TypeRule // derives the column's SQL type
	Nullable bool     // whether the column may be NULL
}

// Extremum says whether a function returns the least or the greatest of its input.
type Extremum uint8

const (
	NoExtremum Extremum = iota
	Minimum
	Maximum
)
