package jobs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// MovePhase is how far a move has come.
type MovePhase string

// The phases of a move. A move begins joining and ends leaving or aborting.
const (
	// MoveJoining: the new replica is added without a vote and catches up. It may
	// be aborted only now.
	MoveJoining MovePhase = "joining"
	// MovePromoting: the new replica is given its vote.
	MovePromoting MovePhase = "promoting"
	// MoveLeaving: the tablet's descriptor lists the new replica instead of the old one, which is drained and removed
	// from the group.
	MoveLeaving MovePhase = "leaving"
	// MoveAborting: the new replica is removed from the group.
	MoveAborting MovePhase = "aborting"
)

// Move relocates one replica of a tablet to another node. A tablet has at most one. A move that only adds a replica has
// a zero Old. A move that only removes one starts in MoveLeaving, and its New has no node: the id just identifies the
// move.
type Move struct {
	Table         catalog.TableID  `json:"table"`
	Tablet        catalog.TabletID `json:"tablet"`
	Old           catalog.Replica  `json:"old"`
	New           catalog.Replica  `json:"new"`
	Phase         MovePhase        `json:"phase"`
	Cause         string           `json:"cause,omitempty"`
	StartedUnixMS int64            `json:"started_unix_ms"` // by the requester's clock
	Job           uint64           `json:"job"`             // the job record, which outlives the move
	Vouching
}

// Resizes reports whether the move changes the number of replicas.
func (m Move) Resizes() bool { return m.Old.Node == 0 || m.New.Node == 0 }

// manualCause is the cause of a move that a user has started or aborted.
const manualCause = "asked for"

// Manual reports whether a job is a move, split or merge that a user has started.
func (j *Job) Manual() bool {
	if r, ok := j.Reshape(); ok {
		return !r.Automatic
	}
	return j.Kind == JobMove && strings.HasSuffix(j.Note, manualCause)
}

// route describes the move for messages.
func (m Move) route() string {
	switch {
	case m.Old.Node == 0:
		return fmt.Sprintf("to node %d", m.New.Node)
	case m.New.Node == 0:
		return fmt.Sprintf("off node %d", m.Old.Node)
	}
	return fmt.Sprintf("from node %d to node %d", m.Old.Node, m.New.Node)
}

// MoveReplica requests the move of a tablet's replica to a node that has none. The new replica's id is assigned at
// once.
type MoveReplica struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	From      catalog.NodeID   `json:"from"`
	To        catalog.NodeID   `json:"to"`
	// Cause is the reason, for display.
	Cause         string `json:"cause,omitempty"`
	StartedUnixMS int64  `json:"started_unix_ms"`
}

// AdvanceMove takes a move from one phase to the next one, joining to promoting
// or promoting to leaving. It is for the nodes that carry the move out.
type AdvanceMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	To        MovePhase        `json:"to"`
	AtUnixMS  int64            `json:"at_unix_ms"` // the caller's clock
}

// AskMove opens the round of health confirmation that follows Round.
type AskMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	Round     uint64           `json:"round"`
}

// VouchMove confirms that a replica is healthy and connected to its group. For the old replica in MoveLeaving, it
// confirms that the replica is no longer in use.
type VouchMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	Round     uint64           `json:"round"`
	Replica   uint64           `json:"replica"`
}

// AbortMove ends the move of a tablet's replica that has not been given its vote.
type AbortMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	Cause     string           `json:"cause,omitempty"`
	AtUnixMS  int64            `json:"at_unix_ms"`
}

// FinishMove deletes the record of a move that has been completed or rolled back.
type FinishMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	AtUnixMS  int64            `json:"at_unix_ms"`
}

// MoveReplica starts a move. For a move that is under way, it returns the existing job.
func (s *Set) MoveReplica(r *MoveReplica) (Result, *sqlstate.Error) {
	owner, at := s.host.FindTablet(r.Tablet)
	if owner == nil {
		if job, ok := s.building(r.Tablet); ok {
			return Result{}, sqlstate.New(sqlstate.ObjectInUse, "tablet %d is being built by job %d, a %s", r.Tablet, job.ID, job.Kind).
				WithHint("Retry when that is done: see the table skein.jobs.")
		}
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet)
	}
	tablet := &owner.Tablets[at]
	if under, moving := s.moves[r.Tablet]; moving {
		if under.Old.Node == r.From && under.New.Node == r.To && under.Phase != MoveAborting {
			job, _ := s.get(under.Job)
			return Result{Table: owner, Job: &job}, nil
		}
		return Result{}, sqlstate.New(sqlstate.ObjectInUse, "a replica of tablet %d is being moved %s",
			r.Tablet, under.route()).WithHint("Retry when that is done.")
	}
	if busy := s.tabletBusy(r.Tablet); busy != nil {
		return Result{}, busy
	}
	old := membership.ReplicaOn(tablet, r.From)
	switch {
	case old.ID == 0:
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "node %d has no replica of tablet %d", r.From, r.Tablet)
	case membership.HasReplica(tablet, r.To):
		return Result{}, sqlstate.New(sqlstate.DuplicateObject, "node %d has a replica of tablet %d already", r.To, r.Tablet)
	}
	if err := s.host.MayHost(r.To, r.Tablet); err != nil {
		return Result{}, err
	}
	answer := s.startMove(Move{
		Table: owner.ID, Tablet: r.Tablet, Old: old, New: catalog.Replica{Node: r.To, Joined: true, Learner: true},
		Phase: MoveJoining, Cause: r.Cause, StartedUnixMS: r.StartedUnixMS,
	})
	answer.Table = owner
	return answer, nil
}

// startMove assigns the ids of a move's job and new replica, and records both.
func (s *Set) startMove(m Move) Result {
	m.Job, m.New.ID = s.host.NewJobID(), s.host.NewReplicaID()
	s.trimHistory()
	s.putMove(m)
	return s.Store(Job{
		ID: m.Job, Kind: JobMove, Table: m.Table, Tablets: []catalog.TabletID{m.Tablet}, State: JobRunning,
		Phase: string(m.Phase), Note: m.route() + ": " + cmp.Or(m.Cause, manualCause),
		CreatedUnixMS: m.StartedUnixMS, UpdatedUnixMS: m.StartedUnixMS,
	})
}

// update keeps the job of a move in step with it.
func (s *Set) update(id uint64, at int64, change func(*Job)) {
	if job, ok := s.get(id); ok {
		job.UpdatedUnixMS = at
		change(&job)
		s.put(job)
	}
}

// move finds the move that a request is about.
func (s *Set) move(tablet catalog.TabletID, joins uint64) (Move, *sqlstate.Error) {
	under, ok := s.moves[tablet]
	if !ok || under.New.ID != joins {
		return under, sqlstate.New(sqlstate.UndefinedObject, "no move of tablet %d by replica %d is under way", tablet, joins)
	}
	return under, nil
}

// AdvanceMove takes a move to its next phase.
func (s *Set) AdvanceMove(r *AdvanceMove) (Result, *sqlstate.Error) {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	var table *catalog.Table
	switch {
	case under.Phase == r.To:
		return Result{}, nil
	case under.Phase == MoveJoining && r.To == MovePromoting:
	case under.Phase == MovePromoting && r.To == MoveLeaving:
		table = s.host.ReplaceReplica(r.Tablet, under.Old.ID, under.New)
	default:
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "a move of tablet %d that is %s cannot become %s", r.Tablet, under.Phase, r.To)
	}
	// Confirmations from the previous phase do not count, because they meant less.
	under.Phase, under.Vouching = r.To, Vouching{Round: under.Round + 1}
	s.host.NewVersion()
	s.putMove(under)
	s.update(under.Job, r.AtUnixMS, func(j *Job) { j.Phase = string(r.To) })
	return Result{Table: table}, nil
}

// AskMove opens a round of health confirmation for a move.
func (s *Set) AskMove(r *AskMove) (Result, *sqlstate.Error) {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	if opened, ok := under.open(r.Round); ok {
		under.Vouching = opened
		s.host.Progress()
		s.putMove(under)
	}
	return Result{}, nil
}

// VouchMove adds a replica to the current round of a move.
func (s *Set) VouchMove(r *VouchMove) (Result, *sqlstate.Error) {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	if more, ok := under.with(r.Round, r.Replica); ok {
		under.Vouching = more
		s.host.Progress()
		s.putMove(under)
	}
	return Result{}, nil
}

// AbortMove starts to undo a move that is still joining.
func (s *Set) AbortMove(r *AbortMove) (Result, *sqlstate.Error) {
	under, ok := s.moves[r.Tablet]
	switch {
	case !ok:
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "no replica of tablet %d is being moved", r.Tablet)
	case under.Phase == MoveAborting:
		return Result{}, nil
	case under.Phase != MoveJoining:
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "the move of tablet %d %s cannot be aborted any more: it is %s",
			r.Tablet, under.route(), under.Phase).WithHint("Move the replica back when that is done.")
	}
	under.Phase, under.Vouching = MoveAborting, Vouching{Round: under.Round + 1}
	s.host.NewVersion()
	s.putMove(under)
	s.update(under.Job, r.AtUnixMS, func(j *Job) { j.Phase, j.Error = string(MoveAborting), cmp.Or(r.Cause, manualCause) })
	return Result{}, nil
}

// FinishMove ends a move that is leaving or aborting.
func (s *Set) FinishMove(r *FinishMove) (Result, *sqlstate.Error) {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	if under.Phase != MoveLeaving && under.Phase != MoveAborting {
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "the move of tablet %d is not over: it is %s", r.Tablet, under.Phase)
	}
	s.host.NewVersion()
	s.DropMove(r.Tablet)
	s.update(under.Job, r.AtUnixMS, func(j *Job) {
		j.State = JobDone
		if under.Phase == MoveAborting {
			j.State = JobAborted
		}
	})
	return Result{}, nil
}

func (s *Set) putMove(m Move) {
	s.moves[m.Tablet] = m
	s.host.Write(MoveRecord, uint64(m.Tablet), m)
}

// DropMove deletes a tablet's move, if it has one. The move's job is unchanged.
func (s *Set) DropMove(tablet catalog.TabletID) {
	if _, ok := s.moves[tablet]; ok {
		delete(s.moves, tablet)
		s.host.Erase(MoveRecord, uint64(tablet))
	}
}

// Moves returns the moves by tablet.
func (s *Set) Moves() []Move {
	list := make([]Move, 0, len(s.moves))
	for _, id := range slices.Sorted(maps.Keys(s.moves)) {
		list = append(list, s.moves[id])
	}
	return list
}

// AbandonMove deletes a tablet's move in any phase, and aborts its job.
func (s *Set) AbandonMove(tablet catalog.TabletID, cause string, atUnixMS int64) {
	if move, ok := s.moves[tablet]; ok {
		s.DropMove(tablet)
		s.update(move.Job, atUnixMS, func(j *Job) { j.State, j.Error = JobAborted, cause })
	}
}

// AbortPromotions aborts the moves that are giving a vote to a replica on a lost node.
// Such a vote could cost the group its majority.
func (s *Set) AbortPromotions(lost []catalog.NodeID, cause string, atUnixMS int64) {
	for _, move := range s.Moves() {
		if move.Phase == MovePromoting && slices.Contains(lost, move.New.Node) {
			move.Phase = MoveJoining
			s.putMove(move)
			s.AbortMove(&AbortMove{Tablet: move.Tablet, Cause: cause, AtUnixMS: atUnixMS})
		}
	}
}
