package scheduler

import (
	"slices"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// budget is how many more jobs of each kind the cluster may start by itself.
type budget struct {
	// required are the moves that restore or keep the number of replicas. No other work counts against them.
	required int
	optional int // the other moves
	reshapes int // splits and merges
}

func isRequired(reason placement.Reason) bool {
	return reason == placement.Evacuate || reason == placement.Relieve || reason == placement.Resize
}

// RepairLimit bounds the replicas that are rebuilt at once.
func RepairLimit(snapshot *metastore.MetaSnapshot, congested bool) int {
	limit := int(snapshot.SettingInt(metastore.SettingRebalanceMoves))
	if congested {
		return max(limit/2, 1)
	}
	return limit
}

// budgetOf subtracts the running jobs from their limits. A congested cluster still runs one optional move and one split,
// because spreading the load may be the cure. A job without a quorum does no work, and does not count.
func budgetOf(snapshot *metastore.MetaSnapshot, congested bool, unreachable func(address string) bool) budget {
	var moves, required, reshapes int
	for _, m := range snapshot.Moves {
		if !hasQuorum(snapshot, m.Tablet, unreachable) {
			continue
		}
		if moves++; m.Resizes() || isRequired(placement.Reason(m.Cause)) {
			required++
		}
	}
	for i := range snapshot.Jobs {
		if job := &snapshot.Jobs[i]; copiesRows(job) && hasQuorum(snapshot, job.Tablets[0], unreachable) {
			reshapes++
		}
	}
	limit := RepairLimit(snapshot, congested)
	if congested {
		return budget{required: limit - required, optional: 1 - moves, reshapes: 1 - required - reshapes}
	}
	return budget{required: limit - required, optional: limit - moves, reshapes: max(limit/2, 1) - reshapes}
}

// copiesRows reports whether a job is a split or merge with work to do. One with a note waits for a user's transaction.
func copiesRows(job *metastore.Job) bool {
	reshapes := job.Kind == metastore.JobSplit || job.Kind == metastore.JobMerge
	waits := job.Phase == metastore.PhaseCatching && job.Note != ""
	return reshapes && job.State == metastore.JobRunning && job.Phase != metastore.PhasePublished && !waits
}

func hasQuorum(snapshot *metastore.MetaSnapshot, id catalog.TabletID, unreachable func(address string) bool) bool {
	table := snapshot.TableOf(id)
	if table == nil {
		return false
	}
	tablet, _ := table.Tablet(id)
	up := slices.DeleteFunc(slices.Clone(tablet.Replicas), func(r catalog.Replica) bool {
		n, _ := snapshot.Node(r.Node)
		return n.State == metastore.NodeRemoved || unreachable(n.RaftAddress)
	})
	return len(up) > len(tablet.Replicas)/2
}

func (c *Config) budget(snapshot *metastore.MetaSnapshot) budget {
	return budgetOf(snapshot, c.Congested(), c.Host.Unreachable)
}

// plan makes a plan within the budget. The required moves come first in a plan, so they get their own limit.
func (b budget) plan(nodes []placement.Node, tablets []placement.Tablet, limits placement.Limits) placement.Plan {
	limits.Moves = b.required
	if b.required > b.optional {
		plan := placement.Make(nodes, tablets, limits)
		planned := len(plan.Moves)
		plan.Moves = slices.DeleteFunc(plan.Moves, func(m placement.Move) bool { return !isRequired(m.Reason) })
		if planned == 0 || len(plan.Moves) > 0 {
			return plan
		}
	}
	limits.Moves = b.optional
	return placement.Make(nodes, tablets, limits)
}

// unseenJobs returns the value of ReshapeTablets.UnseenJobs for a budget that was computed from a snapshot.
func unseenJobs(snapshot *metastore.MetaSnapshot) uint64 {
	if !snapshot.Compatibility.Open(compat.PacedJobs) {
		return 0
	}
	var last uint64
	for i := range snapshot.Jobs {
		last = max(last, snapshot.Jobs[i].ID)
	}
	return last + 1
}
