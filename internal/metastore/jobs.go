package metastore

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/jobs"
)

// The requests of these commands.
type (
	CreateJob     = jobs.CreateJob
	ClaimJob      = jobs.ClaimJob
	AdvanceJob    = jobs.AdvanceJob
	EndJob        = jobs.EndJob
	CancelJob     = jobs.CancelJob
	MoveReplica   = jobs.MoveReplica
	AdvanceMove   = jobs.AdvanceMove
	AskMove       = jobs.AskMove
	VouchMove     = jobs.VouchMove
	AbortMove     = jobs.AbortMove
	FinishMove    = jobs.FinishMove
	ResizeGroup   = jobs.ResizeGroup
	RepairReplica = jobs.RepairReplica
	AskRepair     = jobs.AskRepair
	VouchRepair   = jobs.VouchRepair
	FinishRepair  = jobs.FinishRepair
)

// What these commands record.
type (
	Job       = jobs.Job
	JobKind   = jobs.JobKind
	JobState  = jobs.JobState
	Reshape   = jobs.Reshape
	Move      = jobs.Move
	MovePhase = jobs.MovePhase
	Repair    = jobs.Repair
	Vouching  = jobs.Vouching
)

// The kinds and the states of a job.
const (
	JobSplit   = jobs.JobSplit
	JobMerge   = jobs.JobMerge
	JobMove    = jobs.JobMove
	JobRunning = jobs.JobRunning
	JobDone    = jobs.JobDone
	JobAborted = jobs.JobAborted
)

// The phases of a split or merge, and of a move.
const (
	PhasePlanned   = jobs.PhasePlanned
	PhaseBuilding  = jobs.PhaseBuilding
	PhaseCatching  = jobs.PhaseCatching
	PhasePublished = jobs.PhasePublished
	MoveJoining    = jobs.MoveJoining
	MovePromoting  = jobs.MovePromoting
	MoveLeaving    = jobs.MoveLeaving
	MoveAborting   = jobs.MoveAborting
)

// MajorityHealthy reports whether a majority of the members confirmed their health
// in the current round.
func MajorityHealthy(v Vouching, members []uint64) bool { return jobs.MajorityHealthy(v, members) }

// TabletIDs returns the ids of the tablets in order.
func TabletIDs(tablets []catalog.Tablet) []catalog.TabletID { return jobs.TabletIDs(tablets) }

// Job returns a running or finished job by id.
func (s *MetaSnapshot) Job(id uint64) (Job, bool) {
	for _, j := range s.Jobs {
		if j.ID == id {
			return j, true
		}
	}
	return Job{}, false
}

// JobEnded reports whether a job is known to have ended. A job that is not listed
// has ended if a later one is listed.
func JobEnded(s *MetaSnapshot, id uint64) bool {
	if job, ok := s.Job(id); ok {
		return job.State != JobRunning
	}
	return slices.ContainsFunc(s.Jobs, func(j Job) bool { return j.ID > id })
}

// JobOf returns the running job of a tablet.
func (s *MetaSnapshot) JobOf(tablet catalog.TabletID) (Job, bool) {
	for _, j := range s.Jobs {
		if j.State == JobRunning && slices.Contains(j.Tablets, tablet) {
			return j, true
		}
	}
	return Job{}, false
}

// Move returns the move of a tablet's replica that is under way.
func (s *MetaSnapshot) Move(tablet catalog.TabletID) (Move, bool) {
	at, ok := slices.BinarySearchFunc(s.Moves, tablet, func(m Move, id catalog.TabletID) int { return cmp.Compare(m.Tablet, id) })
	if !ok {
		return Move{}, false
	}
	return s.Moves[at], true
}

// Holds returns the number of replicas on a node, including those that are moving to or from it.
func (s *MetaSnapshot) Holds(node catalog.NodeID) int {
	n := 0
	EachTable(s, func(t *catalog.Table) {
		for i := range t.Tablets {
			if HasReplica(s.Running(&t.Tablets[i]), node) {
				n++
			}
		}
	})
	return n
}

// Running returns a tablet with all replicas that should be running: those in its descriptor, and the other end of a
// move in progress. Without a move it returns the descriptor itself, which must not be modified.
func (s *MetaSnapshot) Running(tablet *catalog.Tablet) *catalog.Tablet {
	move, ok := s.Move(tablet.ID)
	if !ok || move.Phase == MoveAborting || (move.Phase == MoveLeaving && move.Old.Node == 0) {
		return tablet
	}
	t := *tablet
	if t.Founders == nil {
		t.Founders = t.Replicas
	}
	other := move.New
	if move.Phase == MoveLeaving {
		other = move.Old
	}
	t.Replicas = append(slices.Clone(t.Replicas), other)
	return &t
}

// Repair returns the repair of a tablet that is under way.
func (s *MetaSnapshot) Repair(tablet catalog.TabletID) (Repair, bool) {
	for _, r := range s.Repairs {
		if r.Tablet == tablet {
			return r, true
		}
	}
	return Repair{}, false
}
