package querybind

import (
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/inline"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// VariableType is the type of a value in a routine.
type VariableType = bindenv.VariableType

// ParseVariableType resolves the SQL of a variable's type, which may end in COLLATE.
func (b *Binder) ParseVariableType(text string) (VariableType, error) {
	parsed, err := parse.WithoutPlaceholders("CREATE TABLE t (c " + text + ")")
	if err != nil {
		return VariableType{}, err
	}
	defer b.Enter(parsed[0])()
	def := parsed[0].Tree.GetCreateStmt().TableElts[0].GetColumnDef()
	t, err := b.variableType(def.TypeName)
	if err == nil && def.CollClause != nil {
		err = sqltype.CheckCollation(b.Reporter, def.CollClause.Collname, t.ValueType(), -1)
	}
	if cause, ok := err.(*sqlstate.Error); ok {
		return t, cause.At(0)
	}
	return t, err
}

func (b *Binder) variableType(name *pgquery.TypeName) (VariableType, error) {
	parts := syntax.Strings(name.Names)
	switch pseudo := strings.TrimPrefix(strings.Join(parts, "."), "pg_catalog."); {
	case len(name.ArrayBounds) > 0:
	case pseudo == catalog.RecordType:
		return VariableType{Column: catalog.Column{PseudoType: pseudo, Nullable: true}}, nil
	case pseudo == catalog.CursorType, pseudo == catalog.VoidType:
		return VariableType{Column: catalog.Column{Type: catalog.Text, PseudoType: pseudo, Nullable: true}}, nil
	}
	domain, err := sqltype.FindDomain(b.Reporter, name)
	if err != nil {
		return VariableType{}, err
	}
	if domain != nil {
		return b.declaredAs(sqltype.OfDomain(domain)), nil
	}
	t, err := sqltype.ResolveValue(b.Reporter, name, true)
	if err == nil {
		return b.declaredAs(t), nil
	}
	table := b.RelationOfType(parts)
	if table == nil {
		return VariableType{}, err
	}
	row := b.rowOfTable(table)
	if len(name.ArrayBounds) > 0 {
		return row.Array(), nil
	}
	return row, nil
}

// RelationOfType returns the relation whose rows a type's name means, or nil.
func (b *Binder) RelationOfType(name []string) *catalog.Table {
	if b.Env.Catalog == nil || len(name) > 2 {
		return nil
	}
	name = append([]string{""}, name...)
	table, err := b.Env.Catalog.Table(b.Ctx, name[len(name)-2], name[len(name)-1])
	if err != nil { // The caller reports the type.
		return nil
	}
	return table
}

// ColumnOfType returns the column that table.column%TYPE names.
func (b *Binder) ColumnOfType(name []string) (*catalog.Column, error) {
	relation, column := name[:len(name)-1], name[len(name)-1]
	if len(relation) == 0 {
		return nil, sqlstate.New(sqlstate.SyntaxError, "%s%%TYPE needs the name of a table", column)
	}
	table := b.RelationOfType(relation)
	if table == nil {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", strings.Join(relation, "."))
	}
	at := table.Column(column)
	if at < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", column, table.Name)
	}
	return &table.Columns[at], nil
}

func (b *Binder) declaredAs(t sqltype.Type) VariableType {
	t = b.Types.Decimals.Declared(t)
	return b.TypeOfColumn(&catalog.Column{Type: t.DataType, MaxLength: t.MaxLength, Declared: t.Declared, Domain: t.Domain})
}

// TypeOfColumn returns the type of a variable that is declared like a column.
func (b *Binder) TypeOfColumn(c *catalog.Column) VariableType {
	t := catalog.Column{Name: c.Name, Type: typecheck.ValueType(c), Nullable: true, MaxLength: c.MaxLength, Declared: c.Declared, Domain: c.Domain}
	if leaf, dims := coltype.Leaf(t.Type); coltype.IsNumeric(leaf) {
		t.Type = coltype.ArrayOf(coltype.Numeric, dims)
	}
	return VariableType{Column: t}
}

// signatureType returns the type of a parameter or a result that is not polymorphic.
func (b *Binder) signatureType(c *catalog.Column) (t VariableType, err error) {
	leaf, dims := coltype.Leaf(c.Type)
	switch {
	case c.PseudoType != "":
		t, err = b.ParseVariableType(c.PseudoType)
	case c.Domain != nil:
		t = b.declaredAs(sqltype.OfDomain(c.Domain))
	case sqltype.IsDecimalOrNumeric(leaf):
		t = typeOfValues(coltype.ArrayOf(coltype.Numeric, dims))
	default:
		t = typeOfValues(c.Type)
	}
	t.Name = c.Name
	return t, err
}

func typeOfValues(dt arrow.DataType) VariableType {
	return VariableType{Column: catalog.Column{Type: dt, Nullable: true}}
}

// RowOf returns the type of a row with some fields.
func RowOf(fields []VariableType) VariableType {
	parts := make([]arrow.Field, len(fields))
	for i := range fields {
		parts[i] = arrow.Field{Name: fields[i].Name, Type: fields[i].ValueType(), Nullable: true}
	}
	row := typeOfValues(arrow.StructOf(parts...))
	row.Fields = fields
	return row
}

// AssignToVariable converts a value as an assignment of PL/pgSQL does: by an assignment cast if there is one, and otherwise through
// its text. An array keeps its number of dimensions.
func AssignToVariable(b *ExprBinder, e planner.Expr, to *catalog.Column) (_ planner.Expr, err error) {
	target := sqltype.Type{DataType: to.Type, MaxLength: to.MaxLength, Declared: to.Declared, Unbounded: to.Declared.Plain}
	leaf, dims := coltype.Leaf(to.Type)
	if _, own := coltype.Leaf(e.Type()); dims > 0 && own > 0 {
		target.DataType = coltype.ArrayOf(leaf, own)
	}
	if target.Declared.Text != "" {
		target.DataType = pgtypes.Plain(target.DataType)
	}
	b.types.Constructors.MarkRecord(e.Type())
	if !sqltype.Assignable(e.Type(), target.DataType) || sqltype.IsText(target.DataType) {
		if e, err = b.types.Convert(e, catalog.Text); err != nil {
			return nil, err
		}
	}
	if e, err = toDeclaredType(b, e, target, -1); err != nil || to.Domain == nil {
		return e, err
	}
	return inDomain(b, e, to.Domain, -1)
}

// polymorphicTypes derives the types that anyelement and anycompatible stand for in a call. args has the argument of each
// parameter, or nil.
func (b *Binder) polymorphicTypes(o *catalog.Object, args []planner.Expr, location int32) (element, compatible arrow.DataType, err error) {
	mismatch := b.ErrorAt(sqlstate.UndefinedFunction, location, "the arguments do not match the polymorphic types of %s", o)
	for i, p := range o.Function.Parameters() {
		if !p.IsPolymorphic() || args[i] == nil || typecheck.IsUntyped(args[i]) {
			continue
		}
		own := pgtypes.Plain(args[i].Type())
		leaf, dims := coltype.Leaf(own)
		if sqltype.IsDecimalOrNumeric(leaf) {
			leaf = coltype.Numeric
			own = coltype.ArrayOf(leaf, dims)
		}
		wantsArray, refusesArray := isPolymorphicArray(p.Column), strings.HasSuffix(p.PseudoType, "nonarray")
		if wantsArray && dims == 0 || refusesArray && dims > 0 {
			return nil, nil, mismatch
		}
		if wantsArray {
			own = leaf
		}
		fits := true
		switch isCompatible := strings.HasPrefix(p.PseudoType, "anycompatible"); {
		case isCompatible && compatible == nil:
			compatible = own
		case isCompatible:
			compatible, fits = sqltype.Common(compatible, own)
		case element == nil:
			element = own
		default:
			fits = arrow.TypeEqual(inline.Unmodified(element), inline.Unmodified(own))
		}
		if !fits {
			return nil, nil, mismatch
		}
	}
	return element, compatible, nil
}

func isPolymorphicArray(c *catalog.Column) bool {
	return c.PseudoType == "anyarray" || c.PseudoType == "anycompatiblearray"
}

// callTypes sets the types of a call's parameters and of its result.
func (b *Binder) callTypes(call *bindenv.RoutineCall, args []planner.Expr, location int32) error {
	element, compatible, err := b.polymorphicTypes(call.Object, args, location)
	if err != nil {
		return err
	}
	resolve := func(c *catalog.Column) (VariableType, error) {
		dt := element
		switch {
		case !c.IsPolymorphic():
			return b.signatureType(c)
		case !strings.HasPrefix(c.PseudoType, "anycompatible") && element == nil:
			return VariableType{}, b.ErrorAt(sqlstate.DatatypeMismatch, location, "could not determine polymorphic type because input has type unknown").
				WithHint("Cast the argument.")
		case strings.HasPrefix(c.PseudoType, "anycompatible") && compatible == nil:
			dt = catalog.Text
		case strings.HasPrefix(c.PseudoType, "anycompatible"):
			dt = compatible
		}
		t := typeOfValues(dt)
		t.Name = c.Name
		if isPolymorphicArray(c) {
			return t.Array(), nil
		}
		return t, nil
	}
	var outputs []VariableType
	for i, p := range call.Function.Parameters() {
		t, err := resolve(p.Column)
		if err != nil {
			return err
		}
		call.Types = append(call.Types, t)
		if !p.Mode.IsOutput() {
			continue
		}
		if t.Name == "" && len(call.Function.Results) > 1 || t.Name == "" && call.IsProcedure() {
			t.Name = unnamedOutput(len(outputs))
		}
		if t.IsRecord() && args[i] != nil && args[i].Type().ID() == arrow.STRUCT {
			t.Column = catalog.Column{Name: t.Name, Type: args[i].Type(), Nullable: true}
		}
		outputs = append(outputs, t)
	}
	switch {
	case len(outputs) == 0:
		call.Result, err = resolve(&call.Function.Results[0])
	case len(outputs) == 1 && !call.IsProcedure():
		call.Result = outputs[0]
	default:
		call.Result = RowOf(outputs)
	}
	return err
}

func unnamedOutput(index int) string { return "column" + strconv.Itoa(index+1) }
