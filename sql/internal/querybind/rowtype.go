package querybind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// castToRow binds a cast to the row of a table, or to an array of such rows. It returns nil for another type, and in a definition,
// which would have to depend on all columns of the table.
func castToRow(b *ExprBinder, cast *pgquery.TypeCast, c *ExprContext) (planner.Expr, error) {
	if b.inliner == nil || !b.isExecutedOnce(c) {
		return nil, nil
	}
	table := b.inliner.RelationOfType(syntax.Strings(cast.TypeName.Names))
	if table == nil {
		return nil, nil
	}
	row, location := b.inliner.rowOfTable(table), cast.TypeName.Location
	e, err := b.Expr(cast.Arg, c)
	if err != nil {
		return nil, err
	}
	leaf, dims := coltype.Leaf(e.Type())
	if leaf.ID() == arrow.STRUCT && len(coltype.Parts(leaf)) != len(row.Fields) {
		return nil, b.ErrorAt(sqlstate.CannotCoerce, location, "cannot cast a row of %d fields to %s, which has %d", len(coltype.Parts(leaf)), table.QualifiedName(), len(row.Fields))
	}
	if len(cast.TypeName.ArrayBounds) > 0 {
		return b.types.ExplicitCast(e, sqltype.Type{DataType: coltype.ArrayOf(row.Type, max(dims, 1))}, location)
	}
	if e, err = b.types.ExplicitCast(e, sqltype.Type{DataType: row.Type}, location); err != nil {
		return nil, err
	}
	b.types.Constructors.MarkRecord(row.Type)
	fields := make([]typecheck.Traits, len(table.Columns))
	for i := range fields {
		fields[i] = typecheck.ColumnTraits(&table.Columns[i])
	}
	return fitRecord(b, e, row.Type, typecheck.Traits{Fields: &fields}, location)
}

// rowOfTable returns the type of a table's rows.
func (b *Binder) rowOfTable(table *catalog.Table) VariableType {
	var fields []VariableType
	for i, c := range table.Columns {
		if isHidden := c.Type == pgtypes.TableOID || c.Type == pgtypes.XMin; !isHidden {
			fields = append(fields, b.TypeOfColumn(&table.Columns[i]))
		}
	}
	row := RowOf(fields)
	row.PseudoType = table.QualifiedName()
	return row
}

// typeOfRowVariable binds pg_typeof of a variable that is declared as the row of a table. It returns nil for any other call.
func typeOfRowVariable(b *ExprBinder, f *pgquery.FuncCall, c *ExprContext) planner.Expr {
	if len(f.Args) != 1 || f.Args[0].GetColumnRef() == nil || syntax.EndsInStar(f.Args[0]) || !b.seesVariables(c) {
		return nil
	}
	name := syntax.Strings(f.Args[0].GetColumnRef().Fields)
	v, _ := b.Env.Variables.Lookup(name) // The argument reports the error.
	if v == nil || v.Parts != len(name) || v.Declared == nil || !strings.Contains(v.Declared.PseudoType, ".") {
		return nil
	}
	schema, table, _ := strings.Cut(v.Declared.PseudoType, ".")
	if schema != catalog.DefaultSchema && !catalog.ReservedSchema(schema) {
		table = v.Declared.PseudoType
	}
	return &planner.Literal{Value: table, DataType: catalog.Text}
}
