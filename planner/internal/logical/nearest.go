package logical

import "github.com/apache/arrow-go/v18/arrow"

// NearestJoin is a Join with one key in Nearest, whose Residual has further conditions after the comparison of that
// key. It is an inner, left, right or full join. It has its own type because the rewrites of joins would change which
// row is nearest.
type NearestJoin Join

// Join returns the same node as a join.
func (n *NearestJoin) Join() *Join { return (*Join)(n) }

// Schema has the left columns, and then the right ones.
func (n *NearestJoin) Schema() *arrow.Schema { return n.Join().Schema() }

// Inputs are the left and the right input.
func (n *NearestJoin) Inputs() []Node { return n.Join().Inputs() }

func (n *NearestJoin) fields() []arrow.Field { return n.Join().fields() }

func (n *NearestJoin) passed() []int { return n.Join().passed() }

func (n *NearestJoin) exprs() []Expr { return n.Join().exprs() }

func (n *NearestJoin) with(inputs []Node, exprs []Expr) Node {
	return (*NearestJoin)(n.Join().with(inputs, exprs).(*Join))
}

func (n *NearestJoin) same(other Node) bool {
	o, ok := other.(*NearestJoin)
	return ok && n.Join().same(o.Join())
}

func (n *NearestJoin) validate(v validator) ([]arrow.Field, error) {
	plain := *n.Join()
	plain.Nearest = nil
	fields, err := plain.validate(v)
	switch {
	case err != nil:
		return nil, err
	case n.Kind != InnerJoin && n.Kind != LeftJoin && n.Kind != RightJoin && n.Kind != FullJoin:
		return nil, Invalidf("a nearest join is of kind %s", n.Kind)
	case n.Residual == nil || len(n.Nearest) != 1 || n.Nearest[0].Column < 0 || n.Nearest[0].Column >= OutputWidth(n.Right):
		return nil, Invalidf("a nearest join needs a condition and one key of its right input")
	}
	return fields, nil
}
