package bindenv

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// RoutineCatalog is the catalog of a statement that is part of a routine, or that calls routines.
type RoutineCatalog interface {
	// Variables returns those of the routine that the statement is part of, or nil.
	Variables() Variables
	// Calls returns nil unless the statement is being executed. The binder then only describes its calls.
	Calls() *Calls
}

// Variables are the values that a statement of a routine can name.
type Variables interface {
	// Lookup finds the variable that a dotted name begins with, such as r.id or $1. It returns nil if there is none.
	Lookup(name []string) (*Variable, error)
	// Conflict says what a name means if a column has it too.
	Conflict() Conflict
	// ForClient reports whether a client may read the statement's rows, as those of a cursor. Otherwise they keep the types
	// that clients do not have.
	ForClient() bool
}

// Variable is a result of Variables.Lookup.
type Variable struct {
	// Value is a new expression for each lookup.
	Value planner.Expr
	// Declared is the variable's declaration, or nil.
	Declared *catalog.Column
	// Parts counts the parts of the name that it has taken. The others are fields.
	Parts int
}

// Conflict is a value of PL/pgSQL's option variable_conflict.
type Conflict string

// The values of that option. Any other makes the name ambiguous.
const (
	UseVariable Conflict = "use_variable"
	UseColumn   Conflict = "use_column"
)

// VariableType is the type of a variable, a parameter or a result of a routine.
type VariableType struct {
	// Column has no Type for an anonymous record, which takes the fields of each value. The PseudoType of a table's row is
	// the table's name.
	catalog.Column
	// Fields are set for a row whose fields are declared.
	Fields []VariableType
}

// IsRecord reports whether the type is that of an anonymous record.
func (t *VariableType) IsRecord() bool { return t.PseudoType == catalog.RecordType }

// RoutineCall is a call whose arguments have been computed.
type RoutineCall struct {
	*catalog.Object
	// Types and Args have an entry for each parameter. An OUT parameter has no argument.
	Types []VariableType
	Args  []*planner.Literal
	// Names has the dotted name that each argument was written as, or nil for another expression.
	Names [][]string
	// Result is a row if there are several OUT parameters, or if a procedure has any.
	Result VariableType
}

// CallRunner computes parts of a statement while it is bound.
type CallRunner interface {
	// Value runs a query of one row and one column.
	Value(ctx context.Context, query planner.Node) (*planner.Literal, error)
	// Call runs a routine. The result of a function that returns a set has a SetType.
	Call(ctx context.Context, call *RoutineCall) (*planner.Literal, error)
}

// Calls runs the routines of one execution of a statement, and remembers the results.
//
// A routine runs SQL of its own, so it cannot be part of a plan. The binder calls it instead, and puts its result into the
// plan as a constant. A statement may be bound many times, and each call must run once. So the results are kept by the
// position of their nodes in the syntax tree.
type Calls struct {
	// Runner is nil once the statement has been bound. Nothing changes from then on.
	Runner CallRunner
	// Arguments are the values of the statement's parameters.
	Arguments []*planner.Literal
	// Results has those of the calls. The result of a call that is not reached is nil.
	Results map[int]*planner.Literal
	// Conditions has the values that have decided whether a call is reached.
	Conditions map[int]*planner.Literal
	// Failure is the first error of Runner. It fails the statement, even if the binder has found another way.
	Failure error
}

// NewCalls returns the Calls of an execution that starts.
func NewCalls(runner CallRunner) *Calls {
	return &Calls{Runner: runner, Results: map[int]*planner.Literal{}, Conditions: map[int]*planner.Literal{}}
}

// ValueType returns the type that describes the values. That of an anonymous record is text.
func (t *VariableType) ValueType() arrow.DataType {
	if t.IsRecord() {
		return catalog.Text
	}
	return t.Type
}

// Array returns the type of an array of t. An array of arrays is the same type.
func (t *VariableType) Array() VariableType {
	if t.ValueType().ID() == arrow.LIST {
		return *t
	}
	array := catalog.Column{Name: t.Name, Type: arrow.ListOf(t.ValueType()), Nullable: true, MaxLength: t.MaxLength, Declared: t.Declared}
	if t.PseudoType != "" && t.Fields != nil {
		array.PseudoType = t.PseudoType + "[]"
	}
	return VariableType{Column: array}
}

// SetType returns the type that holds a set of values. Each is the only field of a struct, so that an array stays one value.
func SetType(value arrow.DataType) arrow.DataType {
	return arrow.ListOf(arrow.StructOf(arrow.Field{Name: "value", Type: value, Nullable: true}))
}
