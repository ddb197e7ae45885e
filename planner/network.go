package planner

import "skein/planner/internal/logical"

// ContainmentBounds returns the comparisons of x that follow from "x op network", for two values of type inet.
// For << and <<= they are equivalent to the test.
func ContainmentBounds(op string, x, network Expr) []*Call {
	return logical.ContainmentBounds(op, x, network)
}
