package jobs

import (
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// MaxFinished is how many finished jobs are kept.
const MaxFinished = 256

// JobKind is what a job does.
type JobKind string

// The kinds of jobs.
const (
	JobSplit JobKind = "split"
	JobMerge JobKind = "merge"
	JobMove  JobKind = "move"
)

// JobState is where a job stands. All but JobRunning are final.
type JobState string

// The states of a job.
const (
	JobRunning JobState = "running"
	JobDone    JobState = "done"
	JobAborted JobState = "aborted" // before it took effect
)

// Job is the durable record of multi-step work on tablets, which outlives the process that runs it. A tablet has at
// most one running job.
//
// One node owns a job at a time. Claiming the job starts a new epoch, which every step must name as a fencing token. A
// previous owner that was wrongly presumed dead therefore cannot advance the job.
type Job struct {
	ID      uint64             `json:"id"`
	Kind    JobKind            `json:"kind"`
	Table   catalog.TableID    `json:"table"`
	Tablets []catalog.TabletID `json:"tablets"`
	State   JobState           `json:"state"`
	// Phase is the last completed step. Each kind has its own phases.
	Phase string `json:"phase"`
	// Detail is the kind's own record.
	Detail json.RawMessage `json:"detail,omitempty"`
	Note   string          `json:"note,omitempty"`  // progress, or what the job waits for, for display
	Error  string          `json:"error,omitempty"` // why it was aborted
	// Owner drives the job in its Epoch, 0 before the first.
	Owner         catalog.NodeID `json:"owner,omitempty"`
	Epoch         uint64         `json:"epoch,omitempty"`
	CreatedUnixMS int64          `json:"created_unix_ms"`
	UpdatedUnixMS int64          `json:"updated_unix_ms"`
}

// CreateJob asks for a job on tablets of one table. SQLSTATE 42704 says that
// there is no such tablet, 55006 that one of them has a job or a repair.
type CreateJob struct {
	RequestID string             `json:"request_id"`
	Kind      JobKind            `json:"kind"`
	Tablets   []catalog.TabletID `json:"tablets"`
	Phase     string             `json:"phase"`
	Detail    json.RawMessage    `json:"detail,omitempty"`
	AtUnixMS  int64              `json:"at_unix_ms"` // the caller's clock
}

// ClaimJob makes a node the owner of a running job, in the epoch after Epoch.
type ClaimJob struct {
	RequestID string         `json:"request_id"`
	ID        uint64         `json:"id"`
	Epoch     uint64         `json:"epoch"` // as last seen
	Owner     catalog.NodeID `json:"owner"`
	AtUnixMS  int64          `json:"at_unix_ms"`
}

// AdvanceJob takes a job from one phase to another, or changes what it records
// within one. SQLSTATE 40001 says that the epoch or the phase is not current.
type AdvanceJob struct {
	RequestID string          `json:"request_id"`
	ID        uint64          `json:"id"`
	Epoch     uint64          `json:"epoch"`
	From      string          `json:"from"`
	To        string          `json:"to"`
	Detail    json.RawMessage `json:"detail,omitempty"` // nil keeps what there is
	Note      string          `json:"note,omitempty"`
	AtUnixMS  int64           `json:"at_unix_ms"`
}

// EndJob ends a job.
type EndJob struct {
	RequestID string   `json:"request_id"`
	ID        uint64   `json:"id"`
	Epoch     uint64   `json:"epoch"`
	From      string   `json:"from"` // the current phase
	State     JobState `json:"state"`
	Error     string   `json:"error,omitempty"`
	AtUnixMS  int64    `json:"at_unix_ms"`
}

// CancelJob aborts a job that has not taken effect, whichever node owns it. It fails with SQLSTATE 42704 if there is no
// such job, and with 55000 if it is too late.
type CancelJob struct {
	RequestID string `json:"request_id"`
	ID        uint64 `json:"id"`
	Cause     string `json:"cause"` // for display
	AtUnixMS  int64  `json:"at_unix_ms"`
}

// Create starts a job on tablets that have none.
func (s *Set) Create(r *CreateJob) (Result, *sqlstate.Error) {
	if r.Kind == "" || r.Phase == "" || len(r.Tablets) == 0 {
		return Result{}, sqlstate.New(sqlstate.InvalidParameter, "a job needs a kind, a phase and tablets")
	}
	var table *catalog.Table
	for _, id := range r.Tablets {
		owner, _ := s.host.FindTablet(id)
		if owner == nil {
			return Result{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", id)
		}
		if table != nil && table.ID != owner.ID {
			return Result{}, sqlstate.New(sqlstate.InvalidParameter, "tablets %d and %d are of different tables", r.Tablets[0], id)
		}
		table = owner
		if busy := s.tabletBusy(id); busy != nil {
			return Result{}, busy
		}
	}
	return s.Add(Job{
		Kind: r.Kind, Table: table.ID, Tablets: slices.Clone(r.Tablets), State: JobRunning,
		Phase: r.Phase, Detail: r.Detail, CreatedUnixMS: r.AtUnixMS, UpdatedUnixMS: r.AtUnixMS,
	}), nil
}

// Add stores a new job under the next id.
func (s *Set) Add(job Job) Result {
	job.ID = s.host.NewJobID()
	s.trimHistory()
	return s.Store(job)
}

// tabletBusy returns why no job can start on a tablet, or nil.
func (s *Set) tabletBusy(id catalog.TabletID) *sqlstate.Error {
	if _, repairing := s.repairs[id]; repairing {
		return sqlstate.New(sqlstate.ObjectInUse, "a replica of tablet %d is being replaced", id).WithHint("Retry when that is done.")
	}
	for _, j := range s.byID.Find(onTablets) {
		if j.State == JobRunning && slices.Contains(j.Tablets, id) {
			return sqlstate.New(sqlstate.ObjectInUse, "tablet %d has a job already: %s, number %d", id, j.Kind, j.ID).
				WithHint("Retry when that is done: see the table skein.jobs.")
		}
	}
	return nil
}

// running finds the job that a step is about.
func (s *Set) running(id, epoch uint64) (Job, *sqlstate.Error) {
	job, ok := s.get(id)
	switch {
	case !ok:
		return job, sqlstate.New(sqlstate.UndefinedObject, "job %d does not exist", id)
	case job.State != JobRunning:
		return job, sqlstate.New(sqlstate.SerializationFailure, "job %d is over: it is %s", id, job.State)
	case job.Epoch != epoch:
		return job, sqlstate.New(sqlstate.SerializationFailure, "job %d is in epoch %d, owned by node %d, not %d", id, job.Epoch, job.Owner, epoch)
	}
	return job, nil
}

// InPhase returns a running job, provided that its epoch and its phase are current.
func (s *Set) InPhase(id, epoch uint64, phase string) (Job, *sqlstate.Error) {
	job, err := s.running(id, epoch)
	if err == nil && job.Phase != phase {
		err = sqlstate.New(sqlstate.SerializationFailure, "job %d is at phase %q, not %q", id, job.Phase, phase)
	}
	return job, err
}

// Claim gives a job a new owner and a new epoch.
func (s *Set) Claim(r *ClaimJob) (Result, *sqlstate.Error) {
	job, err := s.running(r.ID, r.Epoch)
	if err != nil {
		return Result{}, err
	}
	if r.Owner == 0 {
		return Result{}, sqlstate.New(sqlstate.InvalidParameter, "a job is claimed by a node")
	}
	if err := s.host.BeginReshape(&job); err != nil {
		return Result{}, err
	}
	job.Owner, job.UpdatedUnixMS = r.Owner, r.AtUnixMS
	job.Epoch++
	return s.Store(job), nil
}

// Advance records a step of a job's owner.
func (s *Set) Advance(r *AdvanceJob) (Result, *sqlstate.Error) {
	job, err := s.InPhase(r.ID, r.Epoch, r.From)
	if err != nil {
		return Result{}, err
	}
	job.Phase, job.Note, job.UpdatedUnixMS = r.To, r.Note, r.AtUnixMS
	if r.Detail != nil {
		job.Detail = r.Detail
	}
	return s.Store(job), nil
}

// End ends a job for its owner.
func (s *Set) End(r *EndJob) (Result, *sqlstate.Error) {
	job, err := s.InPhase(r.ID, r.Epoch, r.From)
	if err != nil {
		return Result{}, err
	}
	if r.State != JobDone && r.State != JobAborted {
		return Result{}, sqlstate.New(sqlstate.InvalidParameter, "a job cannot end as %q", r.State)
	}
	if _, reshapes := job.Reshape(); reshapes && (job.Phase == PhasePublished) != (r.State == JobDone) {
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "job %d cannot be %s in phase %q", r.ID, r.State, job.Phase)
	}
	job.State, job.Error, job.UpdatedUnixMS = r.State, r.Error, r.AtUnixMS
	if r.State == JobAborted {
		job.Note = "" // a finished job waits for nothing
	}
	return s.Store(job), nil
}

// Cancel ends a split or merge at once. The owner's next step is then refused, and the sources are unsealed as after an
// owner's crash. A move ends only after its new replica has been removed.
func (s *Set) Cancel(r *CancelJob) (Result, *sqlstate.Error) {
	job, ok := s.get(r.ID)
	switch {
	case !ok:
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "job %d does not exist", r.ID).WithHint("See the table skein.jobs.")
	case job.State != JobRunning:
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "job %d is over: it is %s", r.ID, job.State)
	case job.Kind == JobMove:
		return s.AbortMove(&AbortMove{Tablet: job.Tablets[0], Cause: r.Cause, AtUnixMS: r.AtUnixMS})
	case job.Phase == PhasePublished:
		return Result{}, sqlstate.New(sqlstate.ObjectNotInState, "job %d, the %s of tablets %v, has taken effect", r.ID, job.Kind, job.Tablets)
	}
	return s.End(&EndJob{ID: r.ID, Epoch: job.Epoch, From: job.Phase, State: JobAborted, Error: r.Cause, AtUnixMS: r.AtUnixMS})
}

// Store replaces a job, in a new metadata version.
func (s *Set) Store(job Job) Result {
	s.host.NewVersion()
	s.put(job)
	return Result{Job: &job}
}

func (s *Set) put(job Job) {
	s.byID.Put(job.ID, &job)
	s.host.Write(JobRecord, job.ID, job)
}

// trimHistory drops the oldest finished jobs beyond MaxFinished.
func (s *Set) trimHistory() {
	var over []uint64
	for _, job := range s.byID.Find(onTablets) {
		if job.State != JobRunning { // An expiry job lasts as long as its table.
			over = append(over, job.ID)
		}
	}
	for len(over) > MaxFinished {
		s.byID.Delete(over[0])
		s.host.Erase(JobRecord, over[0])
		over = over[1:]
	}
}

// AbortForTable ends the jobs of a table that is dropped.
func (s *Set) AbortForTable(table catalog.TableID) {
	s.abortWhere(table, func(Job) bool { return true })
}

// RetireTable ends the jobs of a dropped table whose tablets stay. Moves go on, and so do the
// splits and merges that have taken effect.
func (s *Set) RetireTable(table catalog.TableID) {
	s.abortWhere(table, func(job Job) bool { return job.Kind != JobMove && job.Phase != PhasePublished })
}

func (s *Set) abortWhere(table catalog.TableID, dropped func(Job) bool) {
	for _, id := range slices.Collect(s.byID.Keys(onTable(table))) {
		switch job, _ := s.get(id); {
		case !dropped(job):
		case job.Kind == JobExpiry:
			s.byID.Delete(id)
			s.host.Erase(JobRecord, id)
		case job.State == JobRunning:
			job.State, job.Error, job.Note = JobAborted, "the table was dropped", ""
			s.put(job)
		}
	}
}
