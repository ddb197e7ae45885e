package coordinator

import (
	"context"
	"fmt"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/rules"
	"skein/planner"
)

// describe returns the planner's input for distributing a tree, and the cluster layout in that input.
func (c *Coordinator) describe(root planner.Node, bind planner.Binder, snap *cluster.Snapshot) (planner.Description, *cluster.Layout) {
	layout := c.cluster.Workers().Layout(snap)
	options := c.cfg.Planner
	options.KeyRanges = true
	options.KeepOrder = snap.KeepsOrder()
	return planner.Description{Root: root, Options: options, Bind: bind, Cluster: layout}, layout
}

// withinLimits calls distribute. If admission would refuse the plan, it tries again with only the workers that lead a
// tablet, which may need fewer fragments.
func (c *Coordinator) withinLimits(state stmtstate.State, distribute func(stmtstate.State) (*planner.Plan, error)) (*planner.Plan, error) {
	plan, err := distribute(state)
	if err == nil && !c.cfg.Ledger.Allows(admission.CostOf(plan)) && state.Rules.On(rules.WorkerFragments) {
		var narrow *planner.Plan
		narrow, err = distribute(state.WithRules(state.Rules.Without(rules.ShareScans).Without(rules.FewWorkers).Without(rules.KeyRanges).Without(rules.RelayExchanges)))
		if err == nil && c.cfg.Ledger.Allows(admission.CostOf(narrow)) {
			plan = narrow
		}
	}
	if err != nil {
		return nil, fmt.Errorf("distributing the plan: %w", err)
	}
	return plan, nil
}

// withLeadersOnly returns switches under which a plan reads a follower only for a join in place. It uses no key
// ranges either, because their statistics lack a transaction's own rows.
func withLeadersOnly(s rules.Switches) rules.Switches {
	return s.Without(rules.ShareScans).Without(rules.LocalReplicaJoin).Without(rules.KeyRanges)
}

// readsOneTablet reports whether one worker fragment does all the work of a plan, on one tablet's leader.
func readsOneTablet(plan *planner.Plan) bool {
	return len(plan.Fragments) <= 2 && len(plan.Fragments[0].Tablets()) <= 1
}

// Writers returns the maximum number of fragments that write to a table with the given number of tablets.
func (c *Coordinator) Writers(state stmtstate.State, tablets int) int {
	if !state.Rules.On(rules.WorkerFragments) {
		return tablets
	}
	return min(tablets, len(c.cluster.Current().Meta.Nodes))
}

// currentTemplate returns a job's cached template. If leaders, live workers or table sizes have changed since it was
// planned, currentTemplate plans a replacement, and caches that for later jobs.
func (c *Coordinator) currentTemplate(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot, leadersOnly bool) (*Template, error) {
	t := j.Template
	slot, switches := &t.successor, t.switches
	if leadersOnly && t.layout != nil {
		slot, switches = &t.forLeaders, withLeadersOnly(switches)
	}
	if next := slot.Load(); next != nil {
		t = next
	}
	down := c.cluster.Workers().AnyDown()
	if t.switches == switches && (t.layout == nil || t.checked.Load() == snap.Serial() && !down || t.layout.Holds(snap)) {
		serial := snap.Serial()
		if down {
			serial = 0 // Check again next time, because a worker's mark as down expires without a new snapshot.
		}
		t.checked.Store(serial)
		return t, nil
	}
	t, err := c.newTemplate(ctx, state.WithRules(switches), j.Root, j.Binder(), snap, j.Template.public)
	if err == nil {
		slot.Store(t)
	}
	return t, err
}
