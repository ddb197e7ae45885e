package operator

// IsMetered reports whether the operator below the root of a fragment is a meter.
func IsMetered(root Operator) bool {
	_, ok := root.(*rootOp).input.(*meterOp)
	return ok
}
