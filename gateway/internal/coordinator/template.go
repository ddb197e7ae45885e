package coordinator

import (
	"context"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/threshold"
	"skein/planner"
)

// Template is a reusable distributed plan with unbound parameters. It caches its last placement. It is safe for
// concurrent use.
type Template struct {
	plan *planner.Plan
	// routed says that the plan runs on a cover, and so is expected to be short.
	routed bool
	// forwards is the result of canForward.
	forwards bool
	// brief says that the forwarded result is a few rows of a plain scan. See the function brief.
	brief bool
	// streams are the encoded schemas of the exchanges, if forwards is set.
	streams []*flightproto.StreamSchema
	// open says that the plan has parameters, and openHere that its coordinator fragments have some.
	open, openHere bool
	// cached says that workers cache their parts of the plan.
	cached bool
	cost   admission.Cost // of each execution
	placed atomic.Pointer[placement]

	layout  *cluster.Layout // for which it was planned; nil for a write
	checked atomic.Uint64   // the serial of the last snapshot for which the layout was valid
}

// newTemplate distributes a job's tree. public is the client's schema, or nil. A nil cover lets the planner choose the workers.
func (c *Coordinator) newTemplate(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot,
	public *arrow.Schema, cover []catalog.NodeID) (*Template, error) {
	bind := j.Binder()
	d, layout := c.describe(j.Root, bind, snap)
	d.Workers = cover
	defer layout.EndPlanning()
	plan, err := c.withinLimits(state, d, func(state stmtstate.State, d planner.Description) (*planner.Plan, error) {
		return planner.DistributeContext(state.Context(ctx), d, j.locator(snap), snap)
	})
	if err != nil {
		return nil, err
	}
	t := &Template{plan: plan, cost: admission.CostOf(plan), forwards: public != nil && canForward(plan, public), cached: bind != nil}
	t.layout, t.routed = layout, cover != nil
	if t.forwards {
		for _, op := range gathering(plan) {
			plan.Exchanges[op.(*planner.ExchangeSource).Exchange].Public = true
		}
		t.brief = brief(plan)
	}
	for _, f := range plan.Fragments {
		layout.WatchKeyRanges(f)
		if planner.OpenOperators(f.Operators) {
			t.open = true
			t.openHere = t.openHere || f.Assignment == planner.Coordinator
		}
	}
	if t.forwards {
		for _, x := range plan.Exchanges {
			t.streams = append(t.streams, flightproto.NewExchangeSchema(x))
		}
	}
	return t, nil
}

// parameters encodes the values that a job gives to the plan's parameters.
func (t *Template) parameters(j *Job) ([]*pb.Literal, error) {
	if !t.open {
		return nil, nil
	}
	return flightproto.EncodeParameters(j.Values)
}

// templateBase is a template's memory without its programs. programFactor is the ratio of a plan's memory to its
// encoding.
const (
	templateBase  = 8 << 10
	programFactor = 8
)

// Bytes estimates the template's memory.
func (t *Template) Bytes() int64 {
	total := int64(templateBase)
	if p := t.placed.Load(); p != nil {
		for _, s := range p.starts {
			total += programFactor * int64(len(s.program))
		}
	}
	return total
}

// brief reports whether the worker fragments of a plan are expected to return few rows, and have no operator that can
// run for long without sending rows or checking for cancellation.
func brief(plan *planner.Plan) bool {
	for _, f := range plan.Fragments {
		if f.Assignment == planner.Coordinator {
			continue
		}
		if f.EstimatedRows > uint64(threshold.BriefRows.Int()) {
			return false
		}
		for _, op := range f.Operators {
			switch op.(type) {
			case *planner.TabletScan, *planner.FilterOp, *planner.ProjectOp, *planner.LimitOp, *planner.ExchangeSink:
			default:
				return false
			}
		}
	}
	return true
}

// gathering returns the operators of the root fragment, without a merge that has only one sorted input.
func gathering(plan *planner.Plan) []planner.Operator {
	ops := plan.Root().Operators
	if len(ops) == 2 {
		if merge, ok := ops[1].(*planner.MergeSort); ok && merge.Sorted && merge.Limit < 0 {
			return ops[:1]
		}
	}
	return ops
}

// canForward reports whether the root fragment only gathers batches from workers, and those already have the types that
// the client expects. The gateway then forwards the batches without decoding them.
func canForward(plan *planner.Plan, public *arrow.Schema) bool {
	for _, op := range gathering(plan) {
		source, ok := op.(*planner.ExchangeSource)
		if !ok || plan.Fragments[plan.Exchanges[source.Exchange].Producer].Assignment == planner.Coordinator ||
			!sameTypes(source.Schema, public) {
			return false
		}
	}
	return len(plan.Root().Operators) > 0
}
