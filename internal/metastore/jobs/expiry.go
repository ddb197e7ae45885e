package jobs

import (
	"encoding/json"
	"time"

	"skein/catalog"
	"skein/sqlstate"
)

// JobExpiry removes the expired rows of a table. A table has one such job, which runs once per
// pass and keeps its id. The job names no tablets, so it holds up no split, merge or move.
const JobExpiry JobKind = "expiry"

// The phases of an expiry job. An aborted job that is not in PhaseFailed was cancelled.
const (
	PhaseExpiring = "deleting"
	PhaseIdle     = "idle"
	PhaseFailed   = "failed"
)

const (
	// ExpiryLease is how long a pass keeps its job after its last report.
	ExpiryLease = 6 * time.Second
	// ExpiryPause is how long a cancelled job stays paused, unless its table is altered.
	ExpiryPause = time.Hour
)

// Expiry is the Detail of an expiry job.
type Expiry struct {
	// Pass is the id of the last pass, and TableVersion is the version that it read.
	Pass         string `json:"pass"`
	TableVersion uint64 `json:"table_version"`
	// Rows counts the rows that all passes have removed, and PassRows those of the last.
	Rows     int64 `json:"rows,omitempty"`
	PassRows int64 `json:"pass_rows,omitempty"`
	// UntilUnixMS is the end of a running pass's lease, or of the pause after a pass.
	UntilUnixMS int64 `json:"until_unix_ms"`
}

// Expiry returns the record of an expiry job.
func (j *Job) Expiry() (e Expiry, ok bool) {
	ok = j.Kind == JobExpiry && json.Unmarshal(j.Detail, &e) == nil
	return e, ok
}

// AdmitsPass reports whether a new pass may take over an expiry job.
func (j *Job) AdmitsPass(tableVersion uint64, atUnixMS int64) bool {
	e, _ := j.Expiry()
	switch {
	case j.State != JobRunning && e.TableVersion != tableVersion:
		return true
	case j.State == JobAborted && j.Phase != PhaseFailed:
		return atUnixMS >= j.UpdatedUnixMS+ExpiryPause.Milliseconds()
	}
	return atUnixMS >= e.UntilUnixMS
}

// ExpiryStep says which report of a pass a ReportExpiry is.
type ExpiryStep string

// The reports of a pass.
const (
	ExpiryBegins ExpiryStep = "begin"
	ExpiryGoesOn ExpiryStep = "continue"
	ExpiryEnds   ExpiryStep = "end"
)

// ReportExpiry begins, renews or ends a pass over a table. Repeating it is harmless. SQLSTATE
// 55006 says that the pass does not have the job, or that the table has changed.
//
// A pass reports before each commit. It thus removes no row after its job was cancelled, or after
// a change of the TTL was acknowledged.
type ReportExpiry struct {
	Table        catalog.TableID `json:"table"`
	TableVersion uint64          `json:"table_version"`
	Pass         string          `json:"pass"`
	Step         ExpiryStep      `json:"step"`
	// Rows counts what the pass has removed so far.
	Rows int64 `json:"rows,omitempty"`
	// Error and RestMS, the time until the next pass may begin, belong to the end.
	Error    string `json:"error,omitempty"`
	RestMS   int64  `json:"rest_ms,omitempty"`
	AtUnixMS int64  `json:"at_unix_ms"` // the caller's clock
}

// ReportExpiry records a report. table is nil unless the table is visible. Only the creation of the job makes a new
// metadata version, because each version invalidates the gateways' bound statements.
func (s *Set) ReportExpiry(r *ReportExpiry, table *catalog.Table) (Result, *sqlstate.Error) {
	job := Job{Kind: JobExpiry, Table: r.Table, CreatedUnixMS: r.AtUnixMS}
	for _, j := range s.byID.Find(onTable(r.Table)) {
		if j.Kind == JobExpiry {
			job = *j
		}
	}
	e, _ := job.Expiry()
	own := job.ID != 0 && e.Pass == r.Pass
	switch {
	case r.Step != ExpiryEnds && (table == nil || table.Version != r.TableVersion):
		return Result{}, sqlstate.New(sqlstate.ObjectInUse, "table %d was altered or dropped", r.Table)
	case own && (job.State == JobRunning || r.Step == ExpiryEnds):
	case !own && r.Step == ExpiryBegins && job.AdmitsPass(r.TableVersion, r.AtUnixMS):
		job.State, job.Phase, job.Error = JobRunning, PhaseExpiring, ""
		e = Expiry{Pass: r.Pass, TableVersion: r.TableVersion, Rows: e.Rows}
	default:
		return Result{}, sqlstate.New(sqlstate.ObjectInUse, "the expiry job of table %d rests, was cancelled or has another driver", r.Table)
	}
	if more := r.Rows - e.PassRows; more > 0 {
		e.Rows, e.PassRows = e.Rows+more, r.Rows
	}
	switch {
	case job.State != JobRunning: // The end of a cancelled pass only adds its rows.
	case r.Step != ExpiryEnds:
		e.UntilUnixMS = r.AtUnixMS + ExpiryLease.Milliseconds()
	case r.Error != "":
		job.State, job.Phase, job.Error, e.UntilUnixMS = JobAborted, PhaseFailed, r.Error, r.AtUnixMS+r.RestMS
	default:
		job.State, job.Phase, e.UntilUnixMS = JobDone, PhaseIdle, r.AtUnixMS+r.RestMS
	}
	job.UpdatedUnixMS = r.AtUnixMS
	job.Detail, _ = json.Marshal(e) // Strings and numbers always encode.
	if job.ID == 0 {
		return s.Add(job), nil
	}
	s.put(job)
	return Result{Job: &job}, nil
}
