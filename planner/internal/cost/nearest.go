package cost

import (
	"math"

	"skein/planner/internal/logical"
)

// NearestJoin estimates a join in which each row of e has at most one match.
func (e Estimate) NearestJoin(n *logical.Join, right Estimate) Estimate {
	most := e.Rows
	if n.Kind == logical.RightJoin || n.Kind == logical.FullJoin {
		most = SaturatingAdd(most, right.Rows)
	}
	return e.Join(n.Kind, right, n.On, n.Residual).Limit(int64(min(most, math.MaxInt64)), 0)
}
