package catalog

import (
	"slices"
	"strings"
)

// Routine is the part of a Function that only procedures and PL/pgSQL functions have. Their statements are bound each time
// they run, so a routine depends on no relation.
type Routine struct {
	Procedure bool `json:"procedure,omitempty"`
	// Language is PLpgSQL, or "sql" for a procedure that is a list of statements.
	Language string `json:"language"`
	// Source is the body as it was written.
	Source string `json:"source"`
	// Modes has a ParameterMode for each parameter, in the order of the declaration.
	Modes string `json:"modes,omitempty"`
	// Settings are the SET clauses, except for that of search_path.
	Settings []RoutineSetting `json:"settings,omitempty"`
}

// PLpgSQL is the name of PostgreSQL's procedural language.
const PLpgSQL = "plpgsql"

// RoutineSetting is a value that a setting has while a routine runs.
type RoutineSetting struct {
	Name   string   `json:"name"`
	Values []string `json:"values"`
}

// ParameterMode says in which direction a parameter passes a value. Its letters are those of pg_proc.proargmodes.
type ParameterMode byte

// The modes.
const (
	InMode       ParameterMode = 'i'
	OutMode      ParameterMode = 'o'
	InOutMode    ParameterMode = 'b'
	VariadicMode ParameterMode = 'v'
	TableMode    ParameterMode = 't' // a column of RETURNS TABLE
)

// IsInput reports whether the routine gets a value for the parameter.
func (m ParameterMode) IsInput() bool { return m != OutMode && m != TableMode }

// IsOutput reports whether the parameter is part of the result.
func (m ParameterMode) IsOutput() bool { return m != InMode && m != VariadicMode }

// The values of Column.PseudoType that name no type of values.
const (
	VoidType   = "void"
	RecordType = "record"
	// CursorType is a text that names a cursor.
	CursorType = "refcursor"
)

// IsPolymorphic reports whether each call derives the type of a parameter or a result from its arguments.
func (c *Column) IsPolymorphic() bool {
	return slices.Contains([]string{
		"anyelement", "anyarray", "anynonarray", "anyenum", "anycompatible", "anycompatiblearray", "anycompatiblenonarray",
	}, c.PseudoType)
}

// Parameter is a parameter of a routine.
type Parameter struct {
	*Column
	Mode ParameterMode
}

// Parameters returns all parameters of a routine, in the order of the declaration.
func (f *Function) Parameters() []Parameter {
	all := make([]Parameter, len(f.Routine.Modes))
	inputs, outputs := 0, 0
	for i := range all {
		mode := ParameterMode(f.Routine.Modes[i])
		if mode.IsOutput() {
			all[i] = Parameter{&f.Results[outputs], mode}
			outputs++
		}
		if mode.IsInput() { // Only the input has the default.
			all[i] = Parameter{&f.Params[inputs], mode}
			inputs++
		}
	}
	return all
}

// HasOutputs reports whether the results of a routine are parameters. Otherwise it has one result without a name.
func (r *Routine) HasOutputs() bool {
	return strings.ContainsFunc(r.Modes, func(mode rune) bool { return ParameterMode(mode).IsOutput() })
}

// IsTrigger reports whether the function could only be called by a trigger.
func (f *Function) IsTrigger() bool {
	return f.Results[0].PseudoType == "trigger" || f.Results[0].PseudoType == "event_trigger"
}

// IsRoutine reports whether the object, which may be nil, is a procedure or a PL/pgSQL function.
func (o *Object) IsRoutine() bool { return o != nil && o.Function != nil && o.Function.Routine != nil }

// IsProcedure reports whether the object, which may be nil, is a procedure.
func (o *Object) IsProcedure() bool { return o.IsRoutine() && o.Function.Routine.Procedure }
