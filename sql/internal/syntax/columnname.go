package syntax

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// noName is what PostgreSQL calls an output column it has no name for.
const noName = "?column?"

// ColumnName returns the name that PostgreSQL gives an output column without an alias.
func ColumnName(n *pgquery.Node) string {
	if name, _ := figureName(n); name != "" {
		return name
	}
	return noName
}

// figureName returns a name and its priority, as PostgreSQL's FigureColname does: 2 for the name of a column or
// function, and 1 for that of a type or CASE, which an enclosing node may override.
func figureName(n *pgquery.Node) (string, int) {
	switch e := n.GetNode().(type) {
	case *pgquery.Node_ColumnRef:
		if last := e.ColumnRef.Fields[len(e.ColumnRef.Fields)-1].GetString_(); last != nil {
			return last.Sval, 2
		}
	case *pgquery.Node_FuncCall:
		if last := e.FuncCall.Funcname[len(e.FuncCall.Funcname)-1].GetString_(); last != nil {
			return last.Sval, 2
		}
	case *pgquery.Node_AExpr:
		if e.AExpr.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", 2
		}
	case *pgquery.Node_SubLink:
		return sublinkName(e.SubLink)
	case *pgquery.Node_MergeSupportFunc:
		return "merge_action", 2
	case *pgquery.Node_AArrayExpr:
		return "array", 2
	case *pgquery.Node_RowExpr:
		return "row", 2
	case *pgquery.Node_AIndirection:
		for _, step := range slices.Backward(e.AIndirection.Indirection) {
			if field := step.GetString_(); field != nil {
				return field.Sval, 2
			}
		}
		return figureName(e.AIndirection.Arg)
	case *pgquery.Node_GroupingFunc:
		return "grouping", 2
	case *pgquery.Node_SqlvalueFunction:
		return clockName(e.SqlvalueFunction.Op), 2
	case *pgquery.Node_TypeCast:
		if name, strength := figureName(e.TypeCast.Arg); strength > 1 {
			return name, strength
		}
		names := e.TypeCast.TypeName.GetNames()
		if len(names) > 0 {
			return names[len(names)-1].GetString_().GetSval(), 1
		}
	case *pgquery.Node_CaseExpr:
		if name, strength := figureName(e.CaseExpr.Defresult); strength > 1 {
			return name, strength
		}
		return "case", 1
	case *pgquery.Node_CollateClause:
		return figureName(e.CollateClause.Arg)
	case *pgquery.Node_JsonFuncExpr:
		return strings.ToLower(strings.TrimSuffix(e.JsonFuncExpr.Op.String(), "_OP")), 2
	case *pgquery.Node_JsonParseExpr:
		return "json", 2
	case *pgquery.Node_JsonScalarExpr:
		return "json_scalar", 2
	case *pgquery.Node_JsonSerializeExpr:
		return "json_serialize", 2
	case *pgquery.Node_JsonObjectConstructor:
		return "json_object", 2
	case *pgquery.Node_JsonArrayConstructor, *pgquery.Node_JsonArrayQueryConstructor:
		return "json_array", 2
	case *pgquery.Node_JsonObjectAgg:
		return "json_objectagg", 2
	case *pgquery.Node_JsonArrayAgg:
		return "json_arrayagg", 2
	case *pgquery.Node_CoalesceExpr:
		return "coalesce", 2
	case *pgquery.Node_MinMaxExpr:
		if e.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return "greatest", 2
		}
		return "least", 2
	}
	return "", 0
}

// sublinkName names a subquery. A scalar subquery is named after its only column.
func sublinkName(e *pgquery.SubLink) (string, int) {
	switch e.SubLinkType {
	case pgquery.SubLinkType_EXISTS_SUBLINK:
		return "exists", 2
	case pgquery.SubLinkType_ARRAY_SUBLINK:
		return "array", 2
	case pgquery.SubLinkType_EXPR_SUBLINK:
		targets := e.Subselect.GetSelectStmt().GetTargetList()
		if len(targets) != 1 {
			return "", 0
		}
		t := targets[0].GetResTarget()
		if t.GetName() != "" {
			return t.GetName(), 2
		}
		return figureName(t.GetVal())
	}
	return "", 0
}

func clockName(op pgquery.SQLValueFunctionOp) string {
	switch op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA:
		return "current_schema"
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return "current_date"
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP:
		return "current_timestamp"
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP:
		return "localtimestamp"
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME:
		return "localtime"
	}
	return ""
}
