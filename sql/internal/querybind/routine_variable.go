package querybind

import (
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// isExecutedOnce reports whether an expression is the statement's own, and is not stored for later statements.
func (b *ExprBinder) isExecutedOnce(c *ExprContext) bool {
	if b.names.view != nil || c.stored || b.Statement().IsStored() || syntax.DefinesSQL(b.Reporter) {
		return false
	}
	switch n := b.Statement().Tree.GetNode().(type) {
	case *pgquery.Node_SelectStmt, *pgquery.Node_InsertStmt, *pgquery.Node_UpdateStmt, *pgquery.Node_DeleteStmt, *pgquery.Node_MergeStmt,
		*pgquery.Node_CreateTableAsStmt, *pgquery.Node_DeclareCursorStmt, *pgquery.Node_CallStmt, *pgquery.Node_ExecuteStmt, *pgquery.Node_PrepareStmt:
		return true
	case *pgquery.Node_ExplainStmt:
		return n.ExplainStmt.Query.GetCreateTableAsStmt().GetObjtype() != pgquery.ObjectType_OBJECT_MATVIEW
	case *pgquery.Node_CopyStmt:
		return !n.CopyStmt.IsFrom
	}
	return false
}

// seesVariables reports whether an expression can name the variables of a routine.
func (b *ExprBinder) seesVariables(c *ExprContext) bool {
	return b.Env.Variables != nil && b.isExecutedOnce(c) && !b.Statement().IsPrepare()
}

// routineVariable binds a name that means a variable. It returns nil for another name.
func (b *ExprBinder) routineVariable(ref *pgquery.ColumnRef, c *ExprContext) (planner.Expr, error) {
	fields := ref.Fields
	if fields[len(fields)-1].GetAStar() != nil {
		fields = fields[:len(fields)-1]
	}
	if len(fields) == 0 || !b.seesVariables(c) {
		return nil, nil
	}
	name, conflict := syntax.Strings(fields), b.Env.Variables.Conflict()
	v, err := b.Env.Variables.Lookup(name)
	if v == nil && err == nil {
		return nil, nil
	}
	if conflict != bindenv.UseVariable && b.namesColumn(ref, name, c) {
		if conflict == bindenv.UseColumn || err != nil {
			return nil, nil
		}
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, ref.Location, "column reference %q is ambiguous", strings.Join(name, ".")).
			WithDetail("It could refer to either a PL/pgSQL variable or a table column.").
			WithHint("Qualify the column with its table, or rename the variable.")
	}
	if err != nil {
		return nil, err
	}
	e, err := b.withObjectNames(b.variableValue(v, ref.Location))
	if err != nil {
		return nil, err
	}
	return b.path(e, fields[v.Parts:], c, ref.Location)
}

// namesColumn reports whether a name means a column or the row of a FROM entry, in its own query or in an outer one.
func (b *ExprBinder) namesColumn(ref *pgquery.ColumnRef, name []string, c *ExprContext) bool {
	if c.Scope == nil {
		return false
	}
	_, err := b.Columns.columnRef(ref, c.Scope)
	if err == nil || sqlstate.CodeOf(err) == sqlstate.AmbiguousColumn {
		return true
	}
	row, _ := b.wholeRow(name, c.Scope, b.Columns.frame, ref.Location) // The name is bound again if it means the row.
	return row != nil
}

// numberedVariable binds $n to a parameter of the routine, or to an argument of EXECUTE ... USING. It returns nil if there
// is no such variable.
func (b *ExprBinder) numberedVariable(ref *pgquery.ParamRef, c *ExprContext) (planner.Expr, error) {
	if !b.seesVariables(c) {
		return nil, nil
	}
	v, err := b.Env.Variables.Lookup([]string{numberedName(ref)})
	if v == nil {
		return nil, err
	}
	return b.withObjectNames(b.variableValue(v, ref.Location))
}

func (b *ExprBinder) variableValue(v *bindenv.Variable, location int32) planner.Expr {
	b.types.Constructors.MarkRecord(v.Value.Type())
	if v.Declared == nil {
		return b.At(v.Value, location)
	}
	return b.types.Traits.Set(b.At(v.Value, location), typecheck.ColumnTraits(v.Declared))
}

// withObjectNames replaces the fields of a row that have a type such as regclass by their text, as ROW(...) does.
func (b *ExprBinder) withObjectNames(e planner.Expr) (planner.Expr, error) {
	if e.Type().ID() != arrow.STRUCT || !slices.ContainsFunc(coltype.Parts(e.Type()), pgtypes.IsReference) {
		return e, nil
	}
	var values []planner.Expr
	var names []string
	for _, field := range fieldsOf(e, "") {
		values, names = append(values, field.Expr), append(names, field.Name)
	}
	row, err := b.types.Row(values, names, b.LocationOf(e))
	if err != nil {
		return nil, err
	}
	return typecheck.NullWith(row, e), nil
}

// WithVariableFields replaces each r.* in a row of VALUES by the fields of the variable r.
func (b *ExprBinder) WithVariableFields(items []*pgquery.Node) []*pgquery.Node {
	if b.Env.Variables == nil {
		return items
	}
	var expanded []*pgquery.Node
	for _, item := range items {
		ref, star := isStar(item)
		var row planner.Expr
		if star {
			row, _ = b.routineVariable(ref, &ExprContext{}) // The item reports the error when it is bound.
		}
		if row == nil {
			expanded = append(expanded, item)
			continue
		}
		name := ref.Fields[: len(ref.Fields)-1 : len(ref.Fields)-1]
		for _, field := range fieldsOf(row, "") {
			expanded = append(expanded, pgquery.MakeColumnRefNode(append(name, pgquery.MakeStrNode(field.Name)), ref.Location))
		}
	}
	return expanded
}

func numberedName(ref *pgquery.ParamRef) string { return "$" + strconv.Itoa(int(ref.Number)) }
