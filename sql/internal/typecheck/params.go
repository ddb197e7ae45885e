package typecheck

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ParamUse is a set of ways in which a statement uses a parameter.
type ParamUse uint16

// The uses of a parameter. Each occurrence is assigned, matched or computed.
const (
	// ParamAssigned marks a value that is stored into a column.
	ParamAssigned ParamUse = 1 << iota
	// ParamMatched marks an operand of a comparison or a cast. Equal values of different
	// types give the same result there.
	ParamMatched
	// ParamComputed marks any other place. The value's type may change the result.
	ParamComputed
	// ParamOrdered marks an operand of <, <=, > or >=.
	ParamOrdered
	// ParamAdded marks an operand of + or -.
	ParamAdded
	// ParamMultiplied marks an operand of *.
	ParamMultiplied
	// ParamDivided marks an operand of /.
	ParamDivided
	// ParamWithColumn marks an arithmetic operand whose other operand reads a column.
	ParamWithColumn
	// ParamZoned marks the value before AT TIME ZONE.
	ParamZoned
	// ParamOverloaded marks an argument whose type chooses among user-defined functions.
	ParamOverloaded
	// ParamConverted marks the operand of a cast to another type than DECIMAL(p,s).
	ParamConverted
)

var operatorUses = map[string]ParamUse{
	"<": ParamOrdered, "<=": ParamOrdered, ">": ParamOrdered, ">=": ParamOrdered,
	"+": ParamAdded, "-": ParamAdded, "*": ParamMultiplied, "/": ParamDivided,
}

// Params infers the types of a statement's parameters, and records how it uses them. A parameter
// keeps the first type that it gets.
type Params struct {
	// Arguments replace the parameters in the statement that an EXECUTE names.
	Arguments []planner.Expr

	report *syntax.Reporter
	types  []arrow.DataType // by ordinal-1; nil while not inferred
	uses   map[paramRef]ParamUse
	// anyDeclared says that the client has declared a type, or that an argument has given its own.
	anyDeclared bool
	// defaulted has the parameters that became text for lack of a context. A later
	// context casts them, as in $1 IS NULL OR id = $1.
	defaulted map[int]bool
	// stored has the type of the first column into which a parameter is stored.
	stored map[int]arrow.DataType
}

// paramRef is one occurrence of a parameter in the text.
type paramRef struct {
	ordinal  int
	location int32
}

// noteUse records a use for those operands that are bare parameters.
func (ps *Params) noteUse(use ParamUse, operands ...planner.Expr) {
	for _, e := range operands {
		if ordinal := ordinalOf(e); ordinal > 0 {
			ps.noteRef(paramRef{ordinal, ps.report.LocationOf(e)}, use)
		}
	}
}

// ordinalOf returns the number of a bare parameter. It is not positive for other expressions.
func ordinalOf(e planner.Expr) int {
	switch p := e.(type) {
	case *untyped:
		return p.param
	case *planner.Param:
		return p.Ordinal
	}
	return 0
}

// noteAssignment records that e is stored into a column of a type. A parameter for columns of
// different types also counts as cast, so that one column does not round it for the others.
func (ps *Params) noteAssignment(e planner.Expr, column arrow.DataType) {
	ordinal := ordinalOf(e)
	if ordinal <= 0 {
		return
	}
	ps.noteUse(ParamAssigned, e)
	if ps.stored == nil {
		ps.stored = make(map[int]arrow.DataType)
	}
	if first := ps.stored[ordinal]; first == nil {
		ps.stored[ordinal] = column
	} else if !arrow.TypeEqual(first, column) {
		ps.noteUse(ParamMatched, e)
	}
}

// NoteOverloaded records the parameters among arguments that choose an overload.
func (ps *Params) NoteOverloaded(args []planner.Expr) {
	ps.noteUse(ParamComputed|ParamOverloaded, args...)
}

func (ps *Params) noteRef(ref paramRef, use ParamUse) {
	if ps.uses == nil {
		ps.uses = make(map[paramRef]ParamUse)
	}
	ps.uses[ref] |= use
}

// noteComparison records the parameters that are compared with an operand that has a
// type of its own.
func (ps *Params) noteComparison(op string, left, right planner.Expr) {
	typed := func(e planner.Expr) bool {
		p, param := e.(*planner.Param)
		return !IsUntyped(e) && (!param || p.Ordinal <= 0)
	}
	if typed(left) || typed(right) {
		ps.noteUse(ParamMatched|operatorUses[op], left, right)
	}
}

// noteArithmetic records the parameters among the operands of an arithmetic operator.
func (ps *Params) noteArithmetic(op string, left, right planner.Expr) {
	for _, pair := range [][2]planner.Expr{{left, right}, {right, left}} {
		if _, param := pair[0].(*planner.Param); !param && !IsUntypedParam(pair[0]) {
			continue
		}
		use := operatorUses[op]
		if ir.HasColumn(pair[1]) {
			use |= ParamWithColumn
		}
		ps.noteUse(use, pair[0])
	}
}

// Uses returns the uses of the parameters seen so far.
func (ps *Params) Uses() []ParamUse {
	uses := make([]ParamUse, len(ps.types))
	for ref, use := range ps.uses {
		if use&(ParamAssigned|ParamMatched) == 0 {
			use |= ParamComputed
		}
		uses[ref.ordinal-1] |= use
	}
	return uses
}

// Types returns the types of the parameters seen so far. A type that was not
// inferred is text.
func (ps *Params) Types() []arrow.DataType {
	var types []arrow.DataType
	for _, dt := range ps.types {
		types = append(types, cmp.Or(dt, catalog.Text))
	}
	return types
}

// Ref returns a parameter. It is untyped unless its type was declared or has been
// inferred.
func (ps *Params) Ref(p *pgquery.ParamRef) (planner.Expr, error) {
	n := int(p.Number)
	if n < 1 || n > parse.MaxParams {
		return nil, ps.report.ErrorAt(sqlstate.UndefinedParameter, p.Location, "there is no parameter $%d", n)
	}
	if n <= len(ps.Arguments) {
		return ps.Arguments[n-1], nil
	}
	for len(ps.types) < n {
		ps.types = append(ps.types, nil)
	}
	ps.noteRef(paramRef{n, p.Location}, 0)
	if known := ps.types[n-1]; known != nil && !ps.defaulted[n] {
		return ps.report.At(&planner.Param{Ordinal: n, DataType: known}, p.Location), nil
	}
	return ps.report.At(&untyped{param: n}, p.Location), nil
}

// infer gives a parameter a type unless it has one, and returns its type.
func (ps *Params) infer(ordinal int, dt arrow.DataType) arrow.DataType {
	ps.types[ordinal-1] = cmp.Or(ps.types[ordinal-1], dt)
	return ps.types[ordinal-1]
}

// noteDefault records that a parameter is about to become text, unless it has a type.
func (ps *Params) noteDefault(ordinal int) {
	if ps.types[ordinal-1] != nil {
		return
	}
	if ps.defaulted == nil {
		ps.defaulted = make(map[int]bool)
	}
	ps.defaulted[ordinal] = true
}
