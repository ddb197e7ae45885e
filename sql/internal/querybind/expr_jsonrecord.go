package querybind

import (
	"regexp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

var jsonRecordName = regexp.MustCompile(`^jsonb?_(to|populate)_record(set)?$`)

// jsonRecord binds the functions that convert JSON to rows. json_to_record(doc) becomes
// json_populate_record of a NULL row, whose type is the column definition list.
func (b *ExprBinder) jsonRecord(name string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	err := b.OnlyFields(f, "funcname", "args")
	populate := strings.Replace(name, "_to_", "_populate_", 1)
	var base planner.Expr
	switch {
	case err != nil:
	case name == populate && len(f.Args) == 2:
		base, err = b.baseRow(name, f.Args[0], c)
	case name != populate && len(f.Args) == 1:
		base, err = b.definedRow(name, c, f.Location)
	default:
		err = b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if err != nil {
		return nil, err
	}
	doc, err := b.Expr(f.Args[len(f.Args)-1], c)
	if err != nil {
		return nil, err
	}
	e, err := b.types.CallInternal(populate, []planner.Expr{base, doc, b.types.Zone()}, f.Location)
	if err == nil && strings.HasSuffix(name, "set") {
		return b.setOf(e, c, f.Location)
	}
	return e, err
}

// definedRow returns a NULL of the type of the column definition list.
func (b *ExprBinder) definedRow(name string, c *ExprContext, location int32) (planner.Expr, error) {
	if c.record == nil {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "function %s needs a column definition list", name).
			WithHint("Call it as in FROM %s(...) AS t(a integer, b text).", name)
	}
	return &planner.Literal{DataType: c.record}, nil
}

// baseRow binds the first argument of json_populate_record. Only here may NULL be cast to
// record or to the row type of a table.
func (b *ExprBinder) baseRow(name string, n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	cast := n.GetTypeCast()
	parts := syntax.Strings(cast.GetTypeName().GetNames())
	if !cast.GetArg().GetAConst().GetIsnull() || len(parts) > 2 || parts[0] == "pg_catalog" || cast.TypeName.ArrayBounds != nil || b.bindSubquery == nil {
		return b.Expr(n, c)
	}
	location := cast.TypeName.Location
	table := pgquery.MakeSimpleRangeVarNode(parts[len(parts)-1], location)
	if len(parts) == 2 {
		table.GetRangeVar().Schemaname = parts[0]
	} else if parts[0] == "record" {
		return b.definedRow(name, c, location)
	}
	star := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeAStarNode()}, location)
	all, err := b.bindSubquery(&pgquery.SelectStmt{
		TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(star, location)},
		FromClause: []*pgquery.Node{table}, Op: pgquery.SetOperation_SETOP_NONE,
	}, location)
	if err != nil {
		return nil, err
	}
	var fields []arrow.Field
	for _, f := range all.Node.Schema().Fields() {
		fields = append(fields, arrow.Field{Name: f.Name, Type: f.Type, Nullable: true})
	}
	return &planner.Literal{DataType: arrow.StructOf(fields...)}, nil
}
