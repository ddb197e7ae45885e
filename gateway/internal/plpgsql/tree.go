package plpgsql

import (
	"skein/sql/parse"
	"skein/sqlstate"
)

// Program is a parsed body. It is immutable.
type Program struct {
	Body *Block
	// Variables has every variable at the index Slot. The parameters come first.
	Variables []*Variable
	// Found is the variable FOUND, and Result the variable $0.
	Found, Result *Variable
	// Conflict is the value of #variable_conflict, or "".
	Conflict string
}

// Variable is a parameter, or a variable that a block or a loop declares.
type Variable struct {
	Name              string
	Slot, Line        int
	Type              Type
	Constant, NotNull bool
	// Shadows says that the declaration hides another variable.
	Shadows bool
	Default *SQL
	// Cursor is set for a cursor that was declared with its query.
	Cursor *Cursor
}

// Type is a type as it is declared. One of SQL, Like and Column is set, except for a parameter.
type Type struct {
	SQL    string
	Like   *Target  // variable%TYPE
	Column []string // table.column%TYPE
	// IsRow says that SQL is the name before %ROWTYPE.
	IsRow bool
	// Array says that brackets follow %TYPE or %ROWTYPE.
	Array bool
}

// Cursor is the query of a cursor variable.
type Cursor struct {
	Parameters []*Variable
	Query      *SQL
	Scroll     bool
}

// SQL is a statement, or the SELECT that computes an expression.
type SQL struct {
	Text   string
	Parsed *parse.Statement
	// Expression is the text as it was written, if that was an expression.
	Expression string
	Scope      *Scope
}

// Query is a statement that is written out, or that an expression computes.
type Query struct {
	Static  *SQL
	Dynamic *SQL
	Using   []*SQL
}

// Target is a variable that gets a value, or one of its fields.
type Target struct {
	*Variable
	Field string
}

// Into is an INTO clause.
type Into struct {
	Targets []Target
	Strict  bool
}

// Statement is one of the types below that embed Place.
type Statement interface{ Where() Place }

// Place locates a statement for the context of an error.
type Place struct {
	Line int
	// Kind is PostgreSQL's name for the statement, such as "assignment".
	Kind string
}

// Where returns p.
func (p Place) Where() Place { return p }

// Label identifies a block or a loop for EXIT and CONTINUE. Its name may be empty.
type Label struct {
	Name   string
	IsLoop bool
}

// Block is DECLARE ... BEGIN ... EXCEPTION ... END.
type Block struct {
	Place
	Label     *Label
	Variables []*Variable
	Body      []Statement
	Handlers  []Handler
	// Code and Message are the variables SQLSTATE and SQLERRM. They are nil without handlers.
	Code, Message *Variable
}

// Handler is one WHEN of an exception block.
type Handler struct {
	Codes  []sqlstate.Code
	Others bool
	Body   []Statement
}

// Assign is target := value.
type Assign struct {
	Place
	Target Target
	// Path leads to the part of the target that changes. It is nil for the whole.
	Path  []Step
	Value *SQL
}

// Step is a field, a subscript or a slice. Either bound of a slice may be nil.
type Step struct {
	Field        string
	Lower, Upper *SQL
	IsSlice      bool
}

// Choice is IF or CASE.
type Choice struct {
	Place
	// Subject gets the value of Value, and the conditions compare with it. Both are nil unless CASE has an operand.
	Subject  *Variable
	Value    *SQL
	Branches []Branch
	// MustMatch marks a CASE without ELSE.
	MustMatch bool
}

// Branch is one alternative of a Choice. That of ELSE has no condition.
type Branch struct {
	Condition *SQL
	Body      []Statement
}

// Loop is LOOP or WHILE, and is part of the other loops.
type Loop struct {
	Place
	Label *Label
	While *SQL
	Body  []Statement
}

// ForRange is FOR over integers.
type ForRange struct {
	Loop
	Counter        *Variable
	From, To, Step *SQL
	Reverse        bool
}

// ForRows is FOR over the rows of a query, or of a cursor variable.
type ForRows struct {
	Loop
	Targets []Target
	Query   Query
	Cursor  *CursorCall
}

// CursorCall names a cursor variable, with an argument for each of its parameters.
type CursorCall struct {
	*Variable
	Arguments []*SQL
}

// ForEach is FOREACH.
type ForEach struct {
	Loop
	Targets []Target
	Slice   int
	Array   *SQL
}

// Exit is EXIT or CONTINUE.
type Exit struct {
	Place
	Label     *Label
	Continues bool
	When      *SQL
}

// Return is RETURN, or RETURN NEXT.
type Return struct {
	Place
	Value *SQL
	Next  bool
}

// ReturnQuery is RETURN QUERY.
type ReturnQuery struct {
	Place
	Query Query
}

// Raise is RAISE.
type Raise struct {
	Place
	// Level is exception, warning, notice, info, log or debug.
	Level string
	// Again marks RAISE without any argument.
	Again bool
	// Condition is the name or the code as it was written, and Code what it means.
	Condition string
	Code      sqlstate.Code
	// Parts are the pieces of the format around its Arguments. They are nil without a format.
	Parts     []string
	Arguments []*SQL
	Options   []Option
}

// Option is one option of RAISE ... USING.
type Option struct {
	Name  string
	Value *SQL
}

// Assert is ASSERT.
type Assert struct {
	Place
	Condition, Message *SQL
}

// Execute is a SQL statement, PERFORM or EXECUTE.
type Execute struct {
	Place
	Query Query
	Into  *Into
	// Discards marks PERFORM.
	Discards bool
}

// Diagnostics is GET DIAGNOSTICS.
type Diagnostics struct {
	Place
	Stacked bool
	Targets []Target
	Items   []string
}

// Open is OPEN.
type Open struct {
	Place
	Cursor CursorCall
	// Query is empty for a cursor that was declared with its query.
	Query  Query
	Scroll bool
}

// Fetch is FETCH, or MOVE if it has no targets.
type Fetch struct {
	Place
	Cursor *Variable
	// Direction is the SQL that precedes Count, which may be nil.
	Direction string
	Count     *SQL
	Targets   []Target
}

// Close is CLOSE.
type Close struct {
	Place
	Cursor *Variable
}

// EndTransaction is COMMIT or ROLLBACK.
type EndTransaction struct {
	Place
	Commits, Chain bool
}
