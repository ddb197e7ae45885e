package admission

import (
	"math"

	"skein/planner"
)

// The bounds of a small plan.
const (
	smallRows  = 1024
	smallBytes = 32 << 20
)

// Cost is what a plan uses on the workers.
type Cost struct {
	// Fragments is the number of worker fragments.
	Fragments int
	// Bytes is the estimated memory that they hold.
	Bytes uint64
	// Output is the estimated bytes that they put out.
	Output uint64
	// Small says that the plan holds little, and has a short result.
	Small bool
}

// CostOf sums the worker fragments of a plan.
func CostOf(plan *planner.Plan) Cost {
	var n Cost
	for _, f := range plan.Fragments {
		if f.Assignment != planner.Coordinator {
			n.Fragments++
			n.Output += min(f.EstimatedBytes, math.MaxUint64-n.Output)
		}
	}
	if n.Fragments == 0 {
		return n
	}
	memory, rows := planner.Footprint(plan)
	// Users have chosen their max_bytes for the output, which earlier releases count. A higher cost would queue and
	// refuse queries that run side by side under that setting.
	n.Bytes, n.Small = min(memory, n.Output), memory <= smallBytes && rows <= smallRows
	return n
}

func (c *Cost) add(n Cost) {
	c.Fragments += n.Fragments
	c.Bytes += n.Bytes
}

func (c *Cost) subtract(n Cost) {
	c.Fragments -= n.Fragments
	c.Bytes -= n.Bytes
}
