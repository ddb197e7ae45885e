package jobs

import (
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// The phases of a split or merge. A claim before the job is published restarts it with new targets.
const (
	PhasePlanned   = "planned"
	PhaseBuilding  = "building"    // the targets exist, outside the table
	PhaseCatching  = "catching_up" // the targets have the initial copy of the rows
	PhasePublished = "published"   // the targets have replaced the sources
)

// Reshape is the record, Job.Detail, of a split or merge.
type Reshape struct {
	At *catalog.Splitter `json:"at,omitempty"` // of a split
	// Sources are the tablets that are split or merged, in the table's order, as they were at the cutover. Targets are
	// the tablets that replace them.
	Sources   []catalog.Tablet `json:"sources,omitempty"`
	Targets   []catalog.Tablet `json:"targets,omitempty"`
	Automatic bool             `json:"automatic,omitempty"`
}

// Reshape is the record of a split or merge, false for other jobs.
func (j *Job) Reshape() (Reshape, bool) {
	var r Reshape
	if j.Kind != JobSplit && j.Kind != JobMerge {
		return r, false
	}
	return r, json.Unmarshal(j.Detail, &r) == nil
}

// SetReshape stores the phase and the record of a split or merge.
func SetReshape(j *Job, phase string, r Reshape) *sqlstate.Error {
	encoded, err := json.Marshal(r)
	if err != nil {
		return sqlstate.New(sqlstate.InternalError, "encoding a job: %w", err)
	}
	j.Phase, j.Detail, j.Note = phase, encoded, ""
	return nil
}

// building returns the running job that is building a tablet which is not yet part of its table.
func (s *Set) building(id catalog.TabletID) (Job, bool) {
	for n := range s.byID.Keys(onTablets) {
		job, _ := s.get(n)
		r, ok := job.Reshape()
		if ok && job.State == JobRunning && job.Phase != PhasePublished && slices.Contains(TabletIDs(r.Targets), id) {
			return job, true
		}
	}
	return Job{}, false
}

// TabletIDs returns the ids of the tablets in order.
func TabletIDs(tablets []catalog.Tablet) []catalog.TabletID {
	ids := make([]catalog.TabletID, len(tablets))
	for i := range tablets {
		ids[i] = tablets[i].ID
	}
	return ids
}
