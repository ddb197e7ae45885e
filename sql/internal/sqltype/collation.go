package sqltype

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/regex"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// byteOrders are the collations that order UTF-8 text by its bytes.
var byteOrders = []string{"C", "POSIX", "default", "ucs_basic", "pg_c_utf8", "C.utf8", "C.UTF-8"}

// CheckCollation checks the name in a COLLATE clause, which may be absent, for a value of type dt.
// A nil dt is not checked. All text has one order, so an accepted clause matters only to CasesASCII.
func CheckCollation(r *syntax.Reporter, names []*pgquery.Node, dt arrow.DataType, location int32) error {
	parts := syntax.Strings(names)
	if len(parts) == 0 {
		return nil
	}
	for dt != nil && dt.ID() == arrow.LIST {
		dt = dt.(*arrow.ListType).Elem()
	}
	if dt != nil && dt.ID() != arrow.NULL && !IsText(dt) {
		return r.ErrorAt(sqlstate.DatatypeMismatch, location, "collations are not supported by type %s", catalog.TypeName(dt))
	}
	if len(parts) == 2 && parts[0] == "pg_catalog" {
		parts = parts[1:]
	}
	if len(parts) > 1 || !slices.Contains(byteOrders, parts[0]) {
		return r.Unsupported(location, "the collation %q", strings.Join(parts, ".")).
			WithHint(`Text is ordered by its bytes, which is COLLATE "C", in double quotes. To ignore case, use lower().`)
	}
	return nil
}

// CasesASCII reports whether a COLLATE clause gives a text expression a collation in which only
// the ASCII letters have a case. The collation passes from an operand to a result.
func CasesASCII(n *pgquery.Node) bool {
	var operands []*pgquery.Node
	switch e := n.GetNode().(type) {
	case *pgquery.Node_CollateClause:
		name := syntax.Strings(e.CollateClause.Collname)
		return slices.Contains([]string{"C", "POSIX", "ucs_basic"}, name[len(name)-1])
	case *pgquery.Node_TypeCast:
		return CasesASCII(e.TypeCast.Arg)
	case *pgquery.Node_AExpr:
		return CasesASCII(e.AExpr.Lexpr) || CasesASCII(e.AExpr.Rexpr)
	case *pgquery.Node_CaseWhen:
		return CasesASCII(e.CaseWhen.Result)
	case *pgquery.Node_CaseExpr:
		operands = append(slices.Clip(e.CaseExpr.Args), e.CaseExpr.Defresult)
	case *pgquery.Node_FuncCall:
		operands = e.FuncCall.Args
	case *pgquery.Node_CoalesceExpr:
		operands = e.CoalesceExpr.Args
	case *pgquery.Node_MinMaxExpr:
		operands = e.MinMaxExpr.Args
	}
	return slices.ContainsFunc(operands, CasesASCII)
}

// CheckASCIICase gates an operation that handles all of Unicode, although COLLATE gives one of its operands a
// collation in which only ASCII has letters.
func CheckASCIICase(r *syntax.Reporter, what string, location int32, operands ...*pgquery.Node) error {
	if !slices.ContainsFunc(operands, CasesASCII) {
		return nil
	}
	return syntax.GateValueForm(r, location, what+" in this collation")
}

// UseASCIIClasses switches r to Skein's regular expressions, whose classes have only ASCII, if an operand has such a collation.
// The caller restores r.Semantics. A constant pattern of ASCII characters without classes matches alike in all collations.
func UseASCIIClasses(r *syntax.Reporter, location int32, operands ...*pgquery.Node) error {
	if !slices.ContainsFunc(operands, CasesASCII) {
		return nil
	}
	if len(operands) > 1 {
		pattern := operands[1]
		if clause := pattern.GetCollateClause(); clause != nil {
			pattern = clause.Arg
		}
		if text := pattern.GetAConst().GetSval(); text != nil && regex.MatchesAlike(text.Sval) && len(text.Sval) == utf8.RuneCountInString(text.Sval) {
			return nil
		}
	}
	r.Semantics &^= semantics.PostgresPatterns
	return syntax.GateValueForm(r, location, "this regular expression with COLLATE")
}

// InASCIICase returns the call that converts the ASCII letters of a text to upper or lower case.
func InASCIICase(n *pgquery.Node, upper bool, location int32) *pgquery.Node {
	from, to := "ABCDEFGHIJKLMNOPQRSTUVWXYZ", "abcdefghijklmnopqrstuvwxyz"
	if upper {
		from, to = to, from
	}
	name := []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode("translate")}
	return pgquery.MakeFuncCallNode(name, []*pgquery.Node{n, pgquery.MakeAConstStrNode(from, location), pgquery.MakeAConstStrNode(to, location)}, location)
}

// ResolveColumn returns the type of a column definition, and checks its collation.
func ResolveColumn(r *syntax.Reporter, def *pgquery.ColumnDef) (Type, error) {
	t, err := Resolve(r, def.TypeName)
	if err != nil {
		return t, err
	}
	return t, CheckCollation(r, def.CollClause.GetCollname(), t.DataType, def.CollClause.GetLocation())
}
