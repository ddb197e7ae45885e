package operator

// unionOp runs its inputs in parallel and emits their batches as they come.
// The context of the first Next governs the goroutines.
type unionOp struct {
	in     *ParallelInputs
	ready  chan delivery
	open   int // inputs that have not ended
	held   int // input whose batch the consumer holds, -1 for none
	closed bool
}

// NewUnion returns an operator that runs its inputs in parallel and emits their batches
// in any order. It needs at least one input, and all must have the same schema.
func NewUnion(inputs []Operator) Operator {
	if len(inputs) == 1 {
		return inputs[0]
	}
	return &unionOp{in: NewParallelInputs(inputs), held: -1, open: len(inputs)}
}
