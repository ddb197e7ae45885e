package jsonbind

import (
	"regexp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

var jsonRecordName = regexp.MustCompile(`^jsonb?_(to|populate)_record(set)?$`)

// jsonRecord binds the functions that convert JSON to rows. json_to_record(doc) becomes
// json_populate_record of a NULL row, whose type is the column definition list.
func (b *Binder) jsonRecord(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	err := b.OnlyFields(f, "funcname", "args")
	populate := strings.Replace(name, "_to_", "_populate_", 1)
	var base planner.Expr
	switch {
	case err != nil:
	case name == populate && len(f.Args) == 2:
		base, err = b.baseRow(name, f.Args[0])
	case name != populate && len(f.Args) == 1:
		base, err = b.definedRow(name, f.Location)
	default:
		err = b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if err != nil {
		return nil, err
	}
	doc, err := b.operands.Expr(f.Args[len(f.Args)-1])
	if err != nil {
		return nil, err
	}
	e, err := b.unrounded(base)
	if err == nil {
		e, err = b.types.CallInternal(populate, []planner.Expr{e, doc, b.types.Zone()}, f.Location)
	}
	if err == nil && strings.HasSuffix(name, "set") {
		e, err = b.operands.SetOf(e, f.Location)
	}
	if err != nil {
		return nil, err
	}
	return b.operands.FitRecord(e, base, f.Location)
}

// unrounded gives microseconds to the fields of a row that FitRecord rounds, so that they are rounded only once.
func (b *Binder) unrounded(row planner.Expr) (planner.Expr, error) {
	dt, ok := row.Type().(*arrow.StructType)
	if !ok {
		return row, nil
	}
	fields, traits := dt.Fields(), b.types.Traits.Of(row)
	for i, f := range fields {
		if traits.Field(i).Seconds.Rounds() {
			fields[i].Type = typecheck.UnroundedType(f.Type)
		}
	}
	if exact := arrow.StructOf(fields...); !arrow.TypeEqual(dt, exact) {
		return b.types.Convert(row, exact)
	}
	return row, nil
}

// definedRow returns a NULL of the type of the column definition list.
func (b *Binder) definedRow(name string, location int32) (planner.Expr, error) {
	if b.operands.RecordType() == nil {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "function %s needs a column definition list", name).
			WithHint("Call it as in FROM %s(...) AS t(a integer, b text).", name)
	}
	return &planner.Literal{DataType: b.operands.RecordType()}, nil
}

// baseRow binds the first argument of json_populate_record. Only here may NULL be cast to
// record or to the row type of a table.
func (b *Binder) baseRow(name string, n *pgquery.Node) (planner.Expr, error) {
	cast := n.GetTypeCast()
	parts := syntax.Strings(cast.GetTypeName().GetNames())
	if !cast.GetArg().GetAConst().GetIsnull() || len(parts) > 2 || parts[0] == "pg_catalog" || cast.TypeName.ArrayBounds != nil || !b.operands.HasCatalog() {
		return b.operands.Expr(n)
	}
	location := cast.TypeName.Location
	table := pgquery.MakeSimpleRangeVarNode(parts[len(parts)-1], location)
	if len(parts) == 2 {
		table.GetRangeVar().Schemaname = parts[0]
	} else if parts[0] == "record" {
		return b.definedRow(name, location)
	}
	return b.operands.NullRow(table, location)
}
