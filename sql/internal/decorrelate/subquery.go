package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// OuterRefs collects the values that one subquery reads from the enclosing query. The
// zero value is empty.
type OuterRefs struct {
	// Nullable makes all references nullable. The subquery is planned before its arguments are final.
	Nullable bool

	args   []planner.Expr // over the columns of the enclosing query
	origin origin
	sealed bool // see Seal
}

// Ref returns an outer reference to value. Equal values share one reference.
func (o *OuterRefs) Ref(value planner.Expr, name string) planner.Expr {
	slot := slices.IndexFunc(o.args, func(a planner.Expr) bool { return planner.EqualExpr(a, value) })
	if slot < 0 {
		return o.NewRef(value, name)
	}
	return &outerRef{scope: o, slot: slot, name: name, dt: value.Type(), null: o.Nullable || value.Nullable()}
}

// NewRef returns an outer reference to value that is not shared with earlier ones.
func (o *OuterRefs) NewRef(value planner.Expr, name string) planner.Expr {
	o.args = append(o.args, value)
	return &outerRef{scope: o, slot: len(o.args) - 1, name: name, dt: value.Type(), null: o.Nullable || value.Nullable()}
}

// Exists returns the expression EXISTS (plan).
func Exists(plan planner.Node, outer *OuterRefs) planner.Expr {
	return &subqueryRef{kind: existsSubquery, plan: withoutSelectList(plan), scope: outer, args: outer.args, dt: catalog.Boolean}
}

// Scalar returns a scalar subquery of type dt.
func Scalar(plan planner.Node, outer *OuterRefs, dt arrow.DataType) planner.Expr {
	return &subqueryRef{kind: scalarSubquery, plan: plan, scope: outer, args: outer.args, dt: dt}
}

// Any returns the subquery of IN and ANY. cond compares columns of plan (see OutputColumn) with
// values of the enclosing query.
func Any(plan planner.Node, outer *OuterRefs, cond planner.Expr) planner.Expr {
	return &subqueryRef{kind: anySubquery, plan: plan, scope: outer, args: outer.args, cond: cond, dt: catalog.Boolean}
}

// OutputColumn refers to an output column of a subquery in the condition of Any.
func OutputColumn(index int, field arrow.Field) planner.Expr { return &innerRef{index, field} }

// outerRef is a reference from a subquery to the outer query. It stands for the argument with index slot in the
// subquery's scope, and exists until the subquery is attached.
type outerRef struct {
	scope *OuterRefs
	slot  int
	name  string
	dt    arrow.DataType
	null  bool

	argument bool // see OuterRefs.Argument
}

func (o *outerRef) Type() arrow.DataType { return o.dt }

func (o *outerRef) Nullable() bool { return o.null }

func (o *outerRef) String() string { return o.name }

func (o *outerRef) Equal(other planner.Expr) bool {
	y, ok := other.(*outerRef)
	return ok && o.scope == y.scope && o.slot == y.slot
}

// innerRef is an output column of a subquery in the comparison of IN, ANY or ALL. It exists until the subquery is
// attached.
type innerRef struct {
	index int
	field arrow.Field
}

func (i *innerRef) Type() arrow.DataType { return i.field.Type }

func (i *innerRef) Nullable() bool { return i.field.Nullable }

func (i *innerRef) String() string { return i.field.Name }

func (i *innerRef) Equal(other planner.Expr) bool {
	y, ok := other.(*innerRef)
	return ok && i.index == y.index
}

type subqueryKind int

const (
	scalarSubquery subqueryKind = iota
	existsSubquery
	anySubquery // whether cond holds for any row
)

// subqueryRef stands for the value of a subquery until joins compute it.
type subqueryRef struct {
	kind  subqueryKind
	plan  planner.Node
	scope *OuterRefs
	args  []planner.Expr // of the scope
	cond  planner.Expr   // of anySubquery; reads innerRefs and the outer columns
	dt    arrow.DataType
	// number refers to the argument that numbered adds, or is nil.
	number *outerRef
}

func (s *subqueryRef) Type() arrow.DataType { return s.dt }

// Nullable holds unless the value is that of EXISTS.
func (s *subqueryRef) Nullable() bool {
	switch s.kind {
	case existsSubquery:
		return false
	case anySubquery:
		return s.cond.Nullable()
	}
	return true
}

// String is shown where a subquery is named in an error.
func (s *subqueryRef) String() string { return "(subquery)" }

func (s *subqueryRef) Equal(other planner.Expr) bool {
	y, ok := other.(*subqueryRef)
	return ok && s.kind == y.kind && (s.scope == y.scope || s.scope.origin != origin{} && s.scope.origin == y.scope.origin) &&
		slices.EqualFunc(s.args, y.args, planner.EqualExpr) &&
		(s.cond == nil || planner.EqualExpr(s.cond, y.cond))
}

func (s *subqueryRef) Rebuild(replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	out := &subqueryRef{kind: s.kind, plan: s.plan, scope: s.scope, args: make([]planner.Expr, len(s.args)), dt: s.dt}
	var err error
	for i, a := range s.args {
		out.args[i], err = replace(a)
		if err != nil {
			return nil, err
		}
	}
	if s.cond != nil {
		out.cond, err = replace(s.cond)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// argument returns the expression, over the outer query's columns, that a reference of the subquery stands for. A
// reference to a query further out is returned unchanged.
func (s *subqueryRef) argument(o *outerRef) planner.Expr {
	if o.scope == s.scope {
		return s.args[o.slot]
	}
	return o
}

// HasSubquery reports whether e contains a subquery.
func HasSubquery(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { _, ok := x.(*subqueryRef); return ok })
}

// OnlyOuter reports whether exprs read outer references, and no column of their own query.
func OnlyOuter(exprs []planner.Expr) bool {
	outerColumn := func(x planner.Expr) bool { ref, ok := x.(*outerRef); return ok && !ref.argument }
	return slices.ContainsFunc(exprs, func(e planner.Expr) bool { return planner.ContainsExpr(e, outerColumn) }) && !slices.ContainsFunc(exprs, ir.HasColumn)
}

// HasOuter reports whether e contains an outer reference.
func HasOuter(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { _, ok := x.(*outerRef); return ok })
}

// SplitConditions separates the conditions without subqueries from those with
// subqueries.
func SplitConditions(conds []planner.Expr) (plain, hard []planner.Expr) {
	for _, c := range conds {
		if HasSubquery(c) {
			hard = append(hard, c)
		} else {
			plain = append(plain, c)
		}
	}
	return plain, hard
}
