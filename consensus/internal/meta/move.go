package meta

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// Commands that move a replica of a tablet to another node. Each has a JSON
// request below and answers a TableReply.
const (
	CmdMoveReplica = "move_replica" // MoveReplica
	CmdAdvanceMove = "advance_move" // AdvanceMove
	CmdAskMove     = "ask_move"     // AskMove
	CmdVouchMove   = "vouch_move"   // VouchMove
	CmdAbortMove   = "abort_move"   // AbortMove
	CmdFinishMove  = "finish_move"  // FinishMove
)

func init() {
	register(CmdMoveReplica, remote, (*State).moveReplica)
	register(CmdAdvanceMove, local, (*State).advanceMove)
	register(CmdAskMove, local, func(s *State, r *AskMove) response { return s.jobs.askMove(r) })
	register(CmdVouchMove, local, func(s *State, r *VouchMove) response { return s.jobs.vouchMove(r) })
	register(CmdAbortMove, remote, func(s *State, r *AbortMove) response { return s.jobs.abortMove(r) })
	register(CmdFinishMove, local, func(s *State, r *FinishMove) response { return s.jobs.finishMove(r) })
}

// MovePhase is how far a move has come.
type MovePhase string

// The phases of a move. A move begins joining and ends leaving or aborting.
const (
	// MoveJoining: the new replica is added without a vote and catches up. It may
	// be aborted only now.
	MoveJoining MovePhase = "joining"
	// MovePromoting: the new replica is given its vote.
	MovePromoting MovePhase = "promoting"
	// MoveLeaving: the tablet's description names the new replica instead of the
	// old one, which hands over what it does and is removed from the group.
	MoveLeaving MovePhase = "leaving"
	// MoveAborting: the new replica is removed from the group.
	MoveAborting MovePhase = "aborting"
)

// Move is the way of one replica of a tablet to another node. A tablet has one at
// a time. A move that only adds a replica has a zero Old. A move that only removes
// one starts as leaving, and its New has no node: the id just identifies the move.
type Move struct {
	Table         catalog.TableID  `json:"table"`
	Tablet        catalog.TabletID `json:"tablet"`
	Old           catalog.Replica  `json:"old"`
	New           catalog.Replica  `json:"new"`
	Phase         MovePhase        `json:"phase"`
	Cause         string           `json:"cause,omitempty"`
	StartedUnixMS int64            `json:"started_unix_ms"` // by the clock of who asked for it
	Job           uint64           `json:"job"`             // the record of it that stays
	Vouching
}

// Resizes reports whether the move changes the number of replicas.
func (m Move) Resizes() bool { return m.Old.Node == 0 || m.New.Node == 0 }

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

// MoveReplica asks for the move of a tablet's replica from one node to another,
// which has none of it. The new replica's id is assigned at once.
type MoveReplica struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	From      catalog.NodeID   `json:"from"`
	To        catalog.NodeID   `json:"to"`
	// Cause says why, for those who look at it.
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

// AskMove opens the next round of vouching after round Round.
type AskMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	Round     uint64           `json:"round"`
}

// VouchMove says that a replica is well and in touch with its group; of the old
// one, in the phase of leaving, that nobody uses it any more.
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

// FinishMove forgets a move that has been carried out or undone.
type FinishMove struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	AtUnixMS  int64            `json:"at_unix_ms"`
}

// Move returns the move of a tablet's replica that is under way.
func (s *MetaSnapshot) Move(tablet catalog.TabletID) (Move, bool) {
	at, ok := slices.BinarySearchFunc(s.Moves, tablet, func(m Move, id catalog.TabletID) int { return cmp.Compare(m.Tablet, id) })
	if !ok {
		return Move{}, false
	}
	return s.Moves[at], true
}

// Holds is how many replicas a node has, or is about to have or to give up.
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

// Running is a tablet with all replicas that run or should: those of its
// description, and the other one of a move that is under way. It is the
// description itself, not to be modified, where there is none.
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

func (s *State) moveReplica(r *MoveReplica) response {
	record, at := s.tables.findTablet(r.Tablet)
	if record == nil {
		if job, ok := s.jobs.building(r.Tablet); ok {
			return rejected(sqlstate.New(sqlstate.ObjectInUse, "tablet %d is being built by job %d, a %s", r.Tablet, job.ID, job.Kind).
				WithHint("Retry when that is done: see the table skein.jobs."))
		}
		return rejected(sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet))
	}
	tablet := &record.Table.Tablets[at]
	if under, moving := s.jobs.moves[r.Tablet]; moving {
		if under.Old.Node == r.From && under.New.Node == r.To && under.Phase != MoveAborting {
			answer := s.accepted(record.Table)
			job := s.jobs.byID[under.Job]
			answer.Job = &job
			return answer
		}
		return rejected(sqlstate.New(sqlstate.ObjectInUse, "a replica of tablet %d is being moved %s",
			r.Tablet, under.route()).WithHint("Retry when that is done."))
	}
	if busy := s.jobs.tabletBusy(r.Tablet); busy != nil {
		return rejected(busy)
	}
	old := ReplicaOn(tablet, r.From)
	switch {
	case old.ID == 0:
		return rejected(sqlstate.New(sqlstate.UndefinedObject, "node %d has no replica of tablet %d", r.From, r.Tablet))
	case HasReplica(tablet, r.To):
		return rejected(sqlstate.New(sqlstate.DuplicateObject, "node %d has a replica of tablet %d already", r.To, r.Tablet))
	}
	if err := s.nodes.mayHost(r.To); err != nil {
		return rejected(err)
	}
	answer := s.jobs.startMove(Move{
		Table: record.Table.ID, Tablet: r.Tablet, Old: old, New: catalog.Replica{Node: r.To, Joined: true, Learner: true},
		Phase: MoveJoining, Cause: r.Cause, StartedUnixMS: r.StartedUnixMS,
	})
	answer.Table = record.Table
	return answer
}

// startMove assigns the ids of a move's job and new replica, and records both.
func (s *jobSet) startMove(m Move) response {
	s.counters.NextJob++
	m.Job, m.New.ID = s.counters.NextJob, s.counters.NextReplica
	s.counters.NextReplica++
	s.trimHistory()
	s.putMove(m)
	return s.accept(Job{
		ID: m.Job, Kind: JobMove, Table: m.Table, Tablets: []catalog.TabletID{m.Tablet}, State: JobRunning,
		Phase: string(m.Phase), Note: m.route() + ": " + cmp.Or(m.Cause, "asked for"),
		CreatedUnixMS: m.StartedUnixMS, UpdatedUnixMS: m.StartedUnixMS,
	})
}

// update keeps the job of a move in step with it.
func (s *jobSet) update(id uint64, at int64, change func(*Job)) {
	if job, ok := s.byID[id]; ok {
		job.UpdatedUnixMS = at
		change(&job)
		s.put(job)
	}
}

// move finds the move that a request is about.
func (s *jobSet) move(tablet catalog.TabletID, joins uint64) (Move, *sqlstate.Error) {
	under, ok := s.moves[tablet]
	if !ok || under.New.ID != joins {
		return under, sqlstate.New(sqlstate.UndefinedObject, "no move of tablet %d by replica %d is under way", tablet, joins)
	}
	return under, nil
}

func (s *State) advanceMove(r *AdvanceMove) response {
	under, err := s.jobs.move(r.Tablet, r.New)
	if err != nil {
		return rejected(err)
	}
	var table *catalog.Table
	switch {
	case under.Phase == r.To:
		return s.accepted(nil)
	case under.Phase == MoveJoining && r.To == MovePromoting:
	case under.Phase == MovePromoting && r.To == MoveLeaving:
		table = s.tables.replaceReplica(r.Tablet, under.Old.ID, under.New)
	default:
		return rejected(sqlstate.New(sqlstate.ObjectNotInState, "a move of tablet %d that is %s cannot become %s", r.Tablet, under.Phase, r.To))
	}
	// What was vouched for before does not count: it meant less.
	under.Phase, under.Vouching = r.To, Vouching{Round: under.Round + 1}
	s.counters.Version++
	s.jobs.putMove(under)
	s.jobs.update(under.Job, r.AtUnixMS, func(j *Job) { j.Phase = string(r.To) })
	return s.accepted(table)
}

func (s *jobSet) askMove(r *AskMove) response {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return rejected(err)
	}
	if opened, ok := under.open(r.Round); ok {
		under.Vouching = opened
		s.mark(ProgressChanged)
		s.putMove(under)
	}
	return s.accepted(nil)
}

func (s *jobSet) vouchMove(r *VouchMove) response {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return rejected(err)
	}
	if more, ok := under.with(r.Round, r.Replica); ok {
		under.Vouching = more
		s.mark(ProgressChanged)
		s.putMove(under)
	}
	return s.accepted(nil)
}

func (s *jobSet) abortMove(r *AbortMove) response {
	under, ok := s.moves[r.Tablet]
	switch {
	case !ok:
		return rejected(sqlstate.New(sqlstate.UndefinedObject, "no replica of tablet %d is being moved", r.Tablet))
	case under.Phase == MoveAborting:
		return s.accepted(nil)
	case under.Phase != MoveJoining:
		return rejected(sqlstate.New(sqlstate.ObjectNotInState, "the move of tablet %d %s cannot be aborted any more: it is %s",
			r.Tablet, under.route(), under.Phase).WithHint("Move the replica back when that is done."))
	}
	under.Phase, under.Vouching = MoveAborting, Vouching{Round: under.Round + 1}
	s.counters.Version++
	s.putMove(under)
	s.update(under.Job, r.AtUnixMS, func(j *Job) { j.Phase, j.Error = string(MoveAborting), cmp.Or(r.Cause, "asked for") })
	return s.accepted(nil)
}

func (s *jobSet) finishMove(r *FinishMove) response {
	under, err := s.move(r.Tablet, r.New)
	if err != nil {
		return rejected(err)
	}
	if under.Phase != MoveLeaving && under.Phase != MoveAborting {
		return rejected(sqlstate.New(sqlstate.ObjectNotInState, "the move of tablet %d is not over: it is %s", r.Tablet, under.Phase))
	}
	s.counters.Version++
	s.dropMove(r.Tablet)
	s.update(under.Job, r.AtUnixMS, func(j *Job) {
		j.State = JobDone
		if under.Phase == MoveAborting {
			j.State = JobAborted
		}
	})
	return s.accepted(nil)
}

func (s *jobSet) putMove(m Move) {
	s.moves[m.Tablet] = m
	s.write(recordMove, uint64(m.Tablet), m)
}

func (s *jobSet) dropMove(tablet catalog.TabletID) {
	if _, ok := s.moves[tablet]; ok {
		delete(s.moves, tablet)
		s.erase(recordMove, uint64(tablet))
	}
}

func (s *jobSet) moveList() []Move {
	list := make([]Move, 0, len(s.moves))
	for _, id := range slices.Sorted(maps.Keys(s.moves)) {
		list = append(list, s.moves[id])
	}
	return list
}
