package syntax

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/sql/parse"
)

// maxExpressionName is the most bytes that the name of a table's column can have.
const maxExpressionName = 255

// ExpressionName returns the name of an output column without an alias under PreserveNames. It is the expression's text,
// which for the common forms is the one that DuckDB prints. Stored queries may refer to it, so it must not change.
func ExpressionName(stmt *parse.Statement, n *pgquery.Node) string {
	name := namer{stmt}.expr(n)
	if len(name) <= maxExpressionName {
		return name
	}
	suffix := fmt.Sprintf("...%08x", crc32.ChecksumIEEE([]byte(name)))
	return strings.ToValidUTF8(name[:maxExpressionName-len(suffix)], "") + suffix
}

// namer prints the expressions of a statement.
type namer struct{ stmt *parse.Statement }

func (p namer) expr(n *pgquery.Node) string {
	if text := p.common(n); text != "" {
		return text
	}
	if text, err := parse.FormatExpr(n); err == nil {
		return text
	}
	return ColumnName(n)
}

func (p namer) list(nodes []*pgquery.Node, separator string) string {
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		texts[i] = p.expr(n)
	}
	return strings.Join(texts, separator)
}

// clause prints a list after its keywords, or nothing for an empty list.
func (p namer) clause(keywords string, nodes []*pgquery.Node) string {
	if len(nodes) == 0 {
		return ""
	}
	return " " + keywords + " " + p.list(nodes, ", ")
}

// common returns "" for a form that it does not know.
func (p namer) common(n *pgquery.Node) string {
	switch e := n.GetNode().(type) {
	case *pgquery.Node_ColumnRef:
		var parts []string
		for _, field := range e.ColumnRef.Fields {
			name := field.GetString_().GetSval()
			if name == "" {
				return ""
			}
			parts = append(parts, identifier(cmp.Or(p.stmt.SpellingAt(name, e.ColumnRef.Location), name)))
		}
		return strings.Join(parts, ".")
	case *pgquery.Node_AConst:
		return constantName(e.AConst)
	case *pgquery.Node_ParamRef:
		return fmt.Sprint("$", e.ParamRef.Number)
	case *pgquery.Node_FuncCall:
		return p.call(e.FuncCall)
	case *pgquery.Node_NamedArgExpr:
		return identifier(e.NamedArgExpr.Name) + " := " + p.expr(e.NamedArgExpr.Arg)
	case *pgquery.Node_AExpr:
		return p.operator(e.AExpr)
	case *pgquery.Node_BoolExpr:
		if e.BoolExpr.Boolop == pgquery.BoolExprType_NOT_EXPR {
			return "(NOT " + p.expr(e.BoolExpr.Args[0]) + ")"
		}
		return "(" + p.list(e.BoolExpr.Args, " "+strings.TrimSuffix(e.BoolExpr.Boolop.String(), "_EXPR")+" ") + ")"
	case *pgquery.Node_NullTest:
		return "(" + p.expr(e.NullTest.Arg) + " " + strings.ReplaceAll(e.NullTest.Nulltesttype.String(), "_", " ") + ")"
	case *pgquery.Node_CoalesceExpr:
		return "COALESCE(" + p.list(e.CoalesceExpr.Args, ", ") + ")"
	case *pgquery.Node_MinMaxExpr:
		return ColumnName(n) + "(" + p.list(e.MinMaxExpr.Args, ", ") + ")"
	case *pgquery.Node_TypeCast:
		return "CAST(" + p.expr(e.TypeCast.Arg) + " AS " + p.typeName(e.TypeCast.TypeName) + ")"
	case *pgquery.Node_CaseExpr:
		return p.choice(e.CaseExpr)
	case *pgquery.Node_SortBy:
		return p.expr(e.SortBy.Node) + sortWords[e.SortBy.SortbyDir.String()] + sortWords[e.SortBy.SortbyNulls.String()]
	}
	return ""
}

var sortWords = map[string]string{"SORTBY_ASC": " ASC", "SORTBY_DESC": " DESC", "SORTBY_NULLS_FIRST": " NULLS FIRST", "SORTBY_NULLS_LAST": " NULLS LAST"}

// identifier quotes a name that is a keyword or not a word. Capitals need no quotes.
func identifier(name string) string {
	if sqllex.IsPlain(strings.ToLower(name)) && !parse.IsKeyword(name) {
		return name
	}
	return sqllex.QuoteName(name)
}

func constantName(c *pgquery.A_Const) string {
	switch {
	case c.Isnull:
		return "NULL"
	case c.GetIval() != nil:
		return strconv.Itoa(int(c.GetIval().Ival))
	case c.GetBoolval() != nil:
		return strconv.FormatBool(c.GetBoolval().Boolval)
	case c.GetSval() != nil:
		return sqllex.QuoteString(c.GetSval().Sval)
	}
	return c.GetFval().GetFval()
}

func (p namer) call(f *pgquery.FuncCall) string {
	const explicitFrame = 1 // PostgreSQL's FRAMEOPTION_NONDEFAULT
	if f.AggWithinGroup || f.Over.GetFrameOptions()&explicitFrame != 0 || f.Over.GetName()+f.Over.GetRefname() != "" {
		return ""
	}
	name, args := f.Funcname[len(f.Funcname)-1].GetString_().GetSval(), p.list(f.Args, ", ")
	switch syntactic := f.Funcformat == pgquery.CoercionForm_COERCE_SQL_SYNTAX; {
	case name == "count" && args == "" && f.Over == nil:
		name = "count_star"
	case name == "btrim" && syntactic:
		name = "trim"
	case name == "extract" && syntactic:
		field, source, _ := strings.Cut(args, ",")
		name, args = "date_part", strings.ToUpper(field)+","+source
	case f.AggDistinct:
		args = "DISTINCT " + args
	}
	text := identifier(name) + "(" + args + p.clause("ORDER BY", f.AggOrder) + ")"
	if f.AggFilter != nil {
		text += " FILTER (WHERE " + p.expr(f.AggFilter) + ")"
	}
	if w := f.Over; w != nil {
		text += " OVER (" + strings.TrimSpace(p.clause("PARTITION BY", w.PartitionClause)+p.clause("ORDER BY", w.OrderClause)) + ")"
	}
	return text
}

func (p namer) operator(e *pgquery.A_Expr) string {
	name, items := e.Name[len(e.Name)-1].GetString_().GetSval(), e.Rexpr.GetList().GetItems()
	infix := func(op, right string) string { return "(" + p.expr(e.Lexpr) + " " + op + " " + right + ")" }
	switch e.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP, pgquery.A_Expr_Kind_AEXPR_LIKE, pgquery.A_Expr_Kind_AEXPR_ILIKE:
		if e.Lexpr == nil {
			return "(" + name + "(" + p.expr(e.Rexpr) + "))"
		}
		return infix(strings.Replace(name, "<>", "!=", 1), p.expr(e.Rexpr))
	case pgquery.A_Expr_Kind_AEXPR_NULLIF:
		return identifier("nullif") + "(" + p.expr(e.Lexpr) + ", " + p.expr(e.Rexpr) + ")"
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN:
		return infix("BETWEEN", p.list(items, " AND "))
	case pgquery.A_Expr_Kind_AEXPR_IN:
		if name == "=" {
			return infix("IN", "("+p.list(items, ", ")+")")
		}
		return infix("NOT IN", "("+p.list(items, ", ")+")")
	}
	return ""
}

func (p namer) choice(e *pgquery.CaseExpr) string {
	if e.Arg != nil {
		return ""
	}
	var text strings.Builder
	for _, n := range e.Args {
		fmt.Fprintf(&text, " WHEN (%s) THEN (%s)", p.expr(n.GetCaseWhen().Expr), p.expr(n.GetCaseWhen().Result))
	}
	otherwise := "NULL"
	if e.Defresult != nil {
		otherwise = p.expr(e.Defresult)
	}
	return "CASE " + text.String() + " ELSE " + otherwise + " END"
}

// keywordTypes has DuckDB's names for the types that the grammar renames.
var keywordTypes = map[string]string{
	"int2": "SMALLINT", "int4": "INTEGER", "int8": "BIGINT", "float4": "FLOAT", "float8": "DOUBLE", "numeric": "DECIMAL", "bool": "BOOLEAN",
}

func (p namer) typeName(t *pgquery.TypeName) string {
	name := t.Names[len(t.Names)-1].GetString_().GetSval()
	if t.Names[0].GetString_().GetSval() == "pg_catalog" {
		name = cmp.Or(keywordTypes[name], strings.ToUpper(name))
	} else {
		name = cmp.Or(p.stmt.SpellingAt(name, t.Location), name)
	}
	if len(t.Typmods) > 0 {
		name += "(" + p.list(t.Typmods, ", ") + ")"
	}
	return name + strings.Repeat("[]", len(t.ArrayBounds))
}
