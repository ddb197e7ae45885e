package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// deriveSeconds is derive for the precision of seconds.
func (r traitRules) deriveSeconds(report *syntax.Reporter, n *pgquery.Node, e planner.Expr) {
	if !typecheck.HasSeconds(e.Type()) {
		return
	}
	t := r.known[e]
	t.Seconds = typecheck.Seconds{}
	switch x := n.Node.(type) {
	case *pgquery.Node_ColumnRef, *pgquery.Node_AIndirection, *pgquery.Node_SubLink, *pgquery.Node_MultiAssignRef:
		return
	case *pgquery.Node_TypeCast:
		if t.Domain != nil {
			return
		}
		t.Seconds = castSeconds(report, x.TypeCast.TypeName)
	case *pgquery.Node_CoalesceExpr, *pgquery.Node_MinMaxExpr, *pgquery.Node_AArrayExpr:
		t.Seconds = r.known.OneOf(r.all()...).Seconds
	case *pgquery.Node_CaseExpr:
		if x.CaseExpr.Defresult != nil {
			t.Seconds = r.caseResults(x.CaseExpr).Seconds
		}
	}
	r.known.Set(e, t)
}

// castSeconds returns the precision to which a bound cast rounds.
func castSeconds(report *syntax.Reporter, name *pgquery.TypeName) (none typecheck.Seconds) {
	if len(name.Typmods) == 0 {
		return none
	}
	t, err := sqltype.Resolve(report, name)
	if err != nil {
		return none
	}
	if leaf, _ := coltype.Leaf(t.DataType); leaf.ID() == arrow.TIMESTAMP && !report.Semantics.Has(semantics.ExactTimePrecision) {
		return none
	}
	if t.IntervalField != "second" {
		t.Declared.Fields = "" // No column may have those fields.
	}
	return typecheck.SecondsOf(t.DataType, t.Declared)
}

// DeclareSeconds gives the columns of CREATE TABLE AS the precisions of its query, including those of casts in views and
// subqueries. Over Flight, only times get one, so that other columns keep the types that earlier releases gave them.
func DeclareSeconds(b *Binder, columns []catalog.Column, out *Output) {
	for i := range columns {
		c, s := &columns[i], out.Traits(i).Seconds
		if leaf, _ := coltype.Leaf(c.Type); s.Precise && typecheck.HasSeconds(leaf) && (b.Semantics.Has(semantics.ExactDeclarations) || coltype.IsTimeOfDay(leaf)) && Declares(b) {
			c.Declared.Precise, c.Declared.Digits, c.Declared.Fields = true, s.Digits, s.Fields
		} else if !s.Precise && sqltype.RoundsSeconds(c.Type, c.Declared) { // A subquery has cast the precision away, which leaves no trace in the plan.
			c.Declared = catalog.Declared{}
		}
	}
}
