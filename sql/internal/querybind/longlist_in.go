package querybind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// longMembership is IN with a long list while it is bound. The constants become the rows of a subquery, which reach the
// workers as data and not as a part of their plan.
type longMembership struct {
	b      *ExprBinder
	key    planner.Expr // what the packed constants are compared with
	packer *ir.Packer
	others []planner.Expr // the remaining alternatives
	null   bool           // one of those is NULL
}

// InLongList implements opbind.Operands.
func (o operands) InLongList(subject planner.Expr, list []*pgquery.Node, location int32, test func(elements []planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	b := o.b
	if !b.IsLongList(list) || !o.mayJoin(subject) {
		return nil, nil
	}
	m, terms := &longMembership{b: b}, 0
	samples := sampleConstants(list)
	err := b.EachPiece(list, func(piece []*pgquery.Node) error {
		elements, err := b.exprs(slices.Concat(samples, piece), o.c)
		if err != nil {
			return err
		}
		condition, err := test(elements)
		if err != nil {
			return err
		}
		kept := len(m.others)
		if err := m.add(condition); err != nil {
			return err
		}
		for _, e := range m.others[kept:] {
			terms += planner.ExprSize(e)
		}
		return b.step(terms)
	}, subject)
	if err != nil {
		return nil, err
	}
	return m.condition(location), b.step(terms)
}

// sampleConstants returns some constants of a long list, which are bound with each piece. The type of a constant depends
// on the others in its list, and the tree has the first cast to each type.
func sampleConstants(list []*pgquery.Node) (samples []*pgquery.Node) {
	const maxSamples, maxSampleBytes = 16, 1 << 10
	for _, n := range list {
		constant := cmp.Or(n.GetAConst(), n.GetTypeCast().GetArg().GetAConst())
		if constant != nil && len(constant.GetSval().GetSval()) <= maxSampleBytes && len(samples) < maxSamples {
			samples = append(samples, n)
		}
	}
	return samples
}

// mayJoin reports whether the test of a subject against a list can become a join.
func (o operands) mayJoin(subject planner.Expr) bool {
	return o.c.Subqueries && !planner.IsVolatile(subject) && !decorrelate.HasSubquery(subject) && !typecheck.IsUntyped(subject)
}

// InLongConstant implements opbind.Operands.
func (o operands) InLongConstant(subject, array planner.Expr, location int32, test func(element planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	constant, ok := array.(*planner.Literal)
	if !ok || len(o.b.Statement().Text) <= parse.MaxTextBytes || !o.mayJoin(subject) {
		return nil, nil
	}
	packed, _ := constant.Value.([]byte)
	if len(packed) < minPackedBytes {
		return nil, nil
	}
	one := &planner.Values{
		Fields: arrow.NewSchema([]arrow.Field{{Name: "value", Type: array.Type()}}, nil),
		Rows:   [][]planner.Expr{{array}},
	}
	rows := ir.FirstColumns(&planner.Unnest{Input: one, Lists: 1, Fanout: uint64(datum.Len(packed))}, 1)
	equal, err := test(o.b.At(decorrelate.OutputColumn(0, rows.Schema().Field(0)), location))
	if err != nil {
		return nil, err
	}
	return o.b.At(decorrelate.Any(rows, &decorrelate.OuterRefs{}, equal), location), nil
}

// add takes the alternatives of a piece's condition.
func (m *longMembership) add(condition planner.Expr) error {
	switch e := condition.(type) {
	case *planner.Literal:
		if e.Value == nil && m.null {
			return nil
		}
		m.null = m.null || e.Value == nil
	case *planner.Call:
		if e.Func != "or" {
			break
		}
		for _, alternative := range e.Args {
			if err := m.add(alternative); err != nil {
				return err
			}
		}
		return nil
	case *planner.InList:
		if m.key == nil {
			m.key, m.packer = e.Arg, m.b.build.NewPacker([]arrow.Field{{Name: "value", Type: e.Arg.Type()}})
		}
		if e.Negate || !planner.EqualExpr(e.Arg, m.key) {
			break
		}
		values := make([]planner.Expr, len(e.List))
		for i, l := range e.List {
			values[i] = l
		}
		return m.packer.Add(values)
	}
	m.others = append(m.others, condition)
	return nil
}

func (m *longMembership) condition(location int32) planner.Expr {
	alternatives := m.others
	if m.packer != nil {
		rows := m.packer.Rows()
		field := rows.Schema().Field(0)
		equal := &planner.Call{Func: "=", Args: []planner.Expr{m.key, decorrelate.OutputColumn(0, field)}, DataType: catalog.Boolean, Null: m.key.Nullable() || field.Nullable}
		alternatives = append(alternatives, m.b.At(decorrelate.Any(rows, &decorrelate.OuterRefs{}, equal), location))
	}
	return m.b.build.Combine("or", alternatives, location)
}
