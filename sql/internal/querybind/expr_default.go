package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// columnDefaultFunc stands for the default of a column. A batch of rows either has a column or lacks it, so a loader whose
// rows omit different columns would need a statement for each combination. With this function it fills the gaps instead.
// The text of a default would not do for that, because a default keeps the rules and the functions of its definition.
const columnDefaultFunc = "skein_column_default"

// columnDefaultCall binds skein_column_default('table', 'column') as an INSERT binds DEFAULT, and needs the same privilege.
func columnDefaultCall(b *ExprBinder, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := syntax.RequireGate(b.Reporter, compat.ColumnDefaults, f.Location, "function "+columnDefaultFunc); err != nil {
		return nil, err
	}
	// A definition would not notice a change of the default, and a default could contain itself.
	tree := b.Statement().Tree
	isSelect := tree.GetSelectStmt() != nil || tree.GetExplainStmt().GetQuery().GetSelectStmt() != nil
	inQuery := isSelect && !b.Statement().IsStored() && b.names.view == nil && b.inliner != nil
	if !inQuery {
		return nil, b.Unsupported(f.Location, "function %s outside a SELECT statement", columnDefaultFunc)
	}
	if err := b.OnlyFields(f, "funcname", "args"); err != nil {
		return nil, err
	}
	relation, column, ok := namedColumn(f)
	if !ok {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s takes the names of a table and a column, as string constants", columnDefaultFunc)
	}
	t, err := b.names.Table(relation)
	if err != nil {
		return nil, err
	}
	if t.View != nil || t.System {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, f.Location, "%s is not a table", t.QualifiedName())
	}
	if err := b.names.RequireColumns(t, privilege.Insert, f.Location); err != nil {
		return nil, err
	}
	at := t.Column(column)
	if at < 0 {
		return nil, b.ErrorAt(sqlstate.UndefinedColumn, f.Location, "column %q of relation %q does not exist", column, t.Name)
	}
	if t.Columns[at].Generated != "" {
		return nil, b.ErrorAt(sqlstate.GeneratedAlways, f.Location, "generated column %q has no default", column)
	}
	return b.inliner.defaultIn(t, &t.Columns[at])
}

// namedColumn returns the table and the column that the two constant arguments of a call name.
func namedColumn(f *pgquery.FuncCall) (relation *pgquery.RangeVar, column string, ok bool) {
	if len(f.Args) != 2 {
		return nil, "", false
	}
	tableName, columnName := f.Args[0].GetAConst().GetSval(), f.Args[1].GetAConst().GetSval()
	parts := sqllex.SplitName(tableName.GetSval())
	if columnName == nil || len(parts) < 1 || len(parts) > 2 {
		return nil, "", false
	}
	relation = &pgquery.RangeVar{Relname: parts[len(parts)-1], Location: f.Location}
	if len(parts) == 2 {
		relation.Schemaname = parts[0]
	}
	return relation, columnName.Sval, true
}
