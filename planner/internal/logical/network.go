package logical

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// ContainmentBounds returns the comparisons of x that follow from "x op network", for two values of type inet. The members
// of a network are one range, so for << and <<= the comparisons are equivalent to the test.
func ContainmentBounds(op string, x, network Expr) []*Call {
	ofNetwork := func(function string, dt arrow.DataType, args ...Expr) Expr {
		return &Call{Func: function, Args: args, DataType: dt, Null: network.Nullable()}
	}
	compare := func(op string, limit Expr) *Call {
		return &Call{Func: op, Args: []Expr{x, limit}, DataType: catalog.Boolean, Null: x.Nullable() || network.Nullable()}
	}
	broadcast := ofNetwork("broadcast", coltype.Inet, network)
	upper := compare("<=", ofNetwork("set_masklen", coltype.Inet, broadcast, &Literal{Value: int64(-1), DataType: catalog.Integer}))
	switch op {
	case "<<": // The broadcast address is the last value with the network's own mask. Longer masks follow it.
		return []*Call{compare(">", broadcast), upper}
	case "<<=":
		return []*Call{compare(">=", &Cast{Arg: ofNetwork("network", coltype.CIDR, network), DataType: coltype.Inet}), upper}
	}
	return []*Call{upper}
}
