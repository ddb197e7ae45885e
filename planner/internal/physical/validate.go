package physical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// ContinuesInput reports whether ops[at] is an exchange source that feeds the same
// stream as the operator before it.
func ContinuesInput(ops []Operator, at int) bool {
	if at == 0 {
		return false
	}
	before, ok := ops[at-1].(*ExchangeSource)
	return ok && before.Input == ops[at].(*ExchangeSource).Input
}

// WalkOperators calls visit before each operator with the schemas of the streams on the
// stack. It returns the final stack. It fails if an operator lacks its inputs.
func WalkOperators(ops []Operator, visit func(op Operator, stack []*arrow.Schema)) ([]*arrow.Schema, error) {
	var stack []*arrow.Schema
	for i, op := range ops {
		visit(op, stack)
		needs, output := op.streams()
		if len(stack) < needs {
			return nil, logical.Invalidf("operator %d (%T) finds %d streams instead of %d", i, op, len(stack), needs)
		}
		switch op := op.(type) {
		case *ExchangeSource:
			if ContinuesInput(ops, i) {
				continue
			}
		case *RecursiveOp:
			if err := validStep(op, stack[len(stack)-op.Inputs:]); err != nil {
				return nil, err
			}
		}
		if output != nil || needs != 1 {
			stack = append(stack[:len(stack)-needs], output)
		}
	}
	return stack, nil
}

// validStep checks the program of a recursion's step, given its inputs.
func validStep(op *RecursiveOp, inputs []*arrow.Schema) error {
	var failed error
	out, err := WalkOperators(op.Step, func(step Operator, _ []*arrow.Schema) {
		s, ok := step.(*StoredSource)
		switch {
		case !ok:
		case s.Index < 0 || s.Index > len(inputs):
			failed = logical.Invalidf("a recursion of %d inputs reads input %d", len(inputs), s.Index)
		case s.Index == 0 && !s.Schema.Equal(op.Schema), s.Index > 0 && !s.Schema.Equal(inputs[s.Index-1]):
			failed = logical.Invalidf("a recursion reads input %d under another schema", s.Index)
		}
	})
	switch {
	case err != nil:
		return err
	case failed != nil:
		return failed
	case len(out) != 1 || !out[0].Equal(op.Schema):
		return logical.Invalidf("the step of a recursion does not yield its rows")
	}
	return nil
}

// ValidatePlan checks that a plan is well-formed: dense ids, exactly one root
// and that on the coordinator, a source and a sink for each exchange with the
// same schema at both ends, and operators that leave one stream. It fails with
// an *InvalidPlanError.
func ValidatePlan(p *Plan) error {
	for i, f := range p.Fragments {
		if f.ID != FragmentID(i) {
			return logical.Invalidf("fragment %d has id %d", i, f.ID)
		}
	}
	for i, x := range p.Exchanges {
		if x.ID != ExchangeID(i) {
			return logical.Invalidf("exchange %d has id %d", i, x.ID)
		}
		if int(x.Producer) >= len(p.Fragments) || int(x.Consumer) >= len(p.Fragments) {
			return logical.Invalidf("exchange %d runs from fragment %d to %d of %d", i, x.Producer, x.Consumer, len(p.Fragments))
		}
		if x.Partition < 0 || x.Partition >= x.Partitions {
			return logical.Invalidf("exchange %d is partition %d of %d", i, x.Partition, x.Partitions)
		}
	}
	var roots []FragmentID
	for _, f := range p.Fragments {
		if err := p.validateFragment(f); err != nil {
			return err
		}
		exchanges := p.ExchangesFrom(f.ID)
		if len(exchanges) == 0 {
			roots = append(roots, f.ID)
		} else if _, err := BucketOwners(exchanges); err != nil {
			return err
		}
	}
	if len(roots) != 1 {
		return logical.Invalidf("there are %d root fragments", len(roots))
	}
	if root := p.Fragments[roots[0]]; root.Assignment != Coordinator {
		return logical.Invalidf("the root fragment runs on tablet %d, not on the coordinator", root.Assignment.Tablet)
	}
	return nil
}

func (p *Plan) validateFragment(f *Fragment) error {
	var failed error
	var sources, sinks []ExchangeID
	stack, err := WalkOperators(f.Operators, func(op Operator, stack []*arrow.Schema) {
		switch op := op.(type) {
		case *ExchangeSource:
			sources = append(sources, op.Exchange)
			if int(op.Exchange) >= len(p.Exchanges) || p.Exchanges[op.Exchange].Consumer != f.ID ||
				!p.Exchanges[op.Exchange].Schema.Equal(op.Schema) {
				failed = logical.Invalidf("fragment %d has no exchange %d of that schema to consume", f.ID, op.Exchange)
			}
		case *ExchangeSink:
			sinks = append(sinks, op.Exchange)
			if int(op.Exchange) >= len(p.Exchanges) || p.Exchanges[op.Exchange].Producer != f.ID ||
				len(stack) != 1 || !p.Exchanges[op.Exchange].Schema.Equal(stack[0]) {
				failed = logical.Invalidf("fragment %d has no exchange %d of that schema to produce", f.ID, op.Exchange)
			}
		default:
			if len(sinks) > 0 {
				failed = logical.Invalidf("fragment %d has %T after a sink", f.ID, op)
			}
		}
	})
	switch {
	case err != nil:
		return err
	case failed != nil:
		return failed
	case len(stack) != 1:
		return logical.Invalidf("fragment %d leaves %d streams", f.ID, len(stack))
	}
	for _, x := range p.Exchanges {
		if (x.Consumer == f.ID) != slices.Contains(sources, x.ID) || (x.Producer == f.ID) != slices.Contains(sinks, x.ID) {
			return logical.Invalidf("exchange %d and the operators of fragment %d do not agree", x.ID, f.ID)
		}
	}
	return nil
}
