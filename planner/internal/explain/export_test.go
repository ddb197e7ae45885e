package explain

// Positions returns the positions in a fragment of the operators that op shows.
func Positions(op *ExplainedOperator) []int { return op.at }
