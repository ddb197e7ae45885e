package machine

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/sweepstate"
	"skein/internal/metastore/tableset"
)

func init() {
	register(local, (*State).recover)
}

// recoveryGap is added to the version and the id counters of a recovered meta group. The
// lost log entries may have used the next values, and gateways and replicas may know those.
const recoveryGap = 1_000_000

// columnGap is the same for the column ids of each table.
const columnGap = 10_000

func (s *State) recover(r *metastore.Recover) metastore.Answer {
	if slices.Contains(strings.Fields(s.Counters.Recoveries), r.RequestID) {
		return s.Accepted(nil)
	}
	c := &s.Counters
	c.Recoveries += " " + r.RequestID
	s.CatalogLog.Recovered()
	forgetMarks(s, len(s.marks)) // A tablet that has lost rows uses their ids again.
	putSweep(s, s.sweep.Stop(sweepstate.Recovered))
	if r.Meta {
		s.skipLostEntries()
	}
	before := s.Snapshot()
	s.liftAllBounds(before)
	for _, id := range r.Lost {
		s.nodes.MarkLost(id)
	}
	const cause = "a worker was lost"
	for _, job := range metastore.Interrupted(before, r.Lost) {
		end := metastore.EndJob{ID: job.ID, Epoch: job.Epoch, From: job.Phase, State: metastore.JobAborted, Error: cause, AtUnixMS: r.AtUnixMS}
		if job.Phase == metastore.PhasePublished {
			end.State, end.Error = metastore.JobDone, ""
		}
		s.jobs.End(&end)
	}
	changed := 0
	for _, t := range r.Tablets {
		if !s.recoverTablet(before, t) {
			continue
		}
		changed++
		s.jobs.DropRepair(t.Tablet)
		s.jobs.AbandonMove(t.Tablet, cause, r.AtUnixMS)
	}
	for _, t := range r.Tablets { // UNDROP must not bring back a table that lacks a tablet's rows.
		if found, _ := s.tables.FindTablet(t.Tablet); found != nil && found.Retired != nil && len(t.Keep) == 0 {
			s.defs.History().Discard(found)
		}
	}
	// No change feed reports the rows that a table has lost, so every maintained view must be computed again.
	for _, state := range metastore.StateTables(before) {
		s.defs.History().Remove(state.ID)
	}
	s.jobs.AbortPromotions(r.Lost, cause, r.AtUnixMS)
	// This record also ends the jobs that only the lost entries recorded; see JobEnded.
	return s.jobReply(s.jobs.Add(metastore.Job{
		Kind: metastore.JobRecovery, State: metastore.JobDone, Phase: string(metastore.JobDone), CreatedUnixMS: r.AtUnixMS, UpdatedUnixMS: r.AtUnixMS,
		Note: fmt.Sprintf("lost nodes %v: %d of %d tablets recovered", r.Lost, changed, len(r.Tablets)),
	}), nil)
}

// skipLostEntries advances versions, ids and write epochs past any that tablets or gateways may have seen in the lost
// entries.
func (s *State) skipLostEntries() {
	c := &s.Counters
	c.NextTable += recoveryGap
	c.NextTablet += recoveryGap
	for _, counter := range []*uint64{&c.Version, &c.NextReplica, &c.NextJob, &c.NextUser, &c.NextSchema} {
		*counter += recoveryGap
	}
	if s.nodes.Version().Open(compat.TransactionNumbers) {
		c.LastTransaction += recoveryGap
	}
	for _, old := range s.Snapshot().Tables {
		t := *old
		t.Version, t.WriteEpoch, t.Lock = c.Version, c.Version, nil
		if t.NextColumnID > 0 {
			t.NextColumnID += columnGap
		}
		s.tables.Update(&t)
		s.defs.RemoveCopy(old)
	}
	for _, r := range s.tables.Retired() { // Gateways must read them again. See Abridge.
		s.tables.Amend(r, func(*tableset.Record) {})
	}
}

// recoverTablet changes a tablet's descriptor. It does nothing, and returns false, if the recovery was planned from a
// stale descriptor.
func (s *State) recoverTablet(before *metastore.MetaSnapshot, r metastore.RecoveredTablet) bool {
	found, at := s.tables.FindTablet(r.Tablet)
	if found == nil {
		return false
	}
	record, table := *found, *found.Table
	record.Table, table.Tablets = &table, slices.Clone(table.Tablets)
	tablet := &table.Tablets[at]
	involved := metastore.Involved(before, tablet)
	switch {
	case len(r.Keep) == 0 && tablet.Generation == r.Generation:
		tablet.Founders, tablet.Replicas = nil, []catalog.Replica{{ID: s.Counters.NextReplica, Node: r.EmptyOn}}
		s.Counters.NextReplica++
	case len(r.Keep) == 0, slices.ContainsFunc(r.Keep, func(kept catalog.Replica) bool { return !slices.Contains(involved, kept) }):
		return false
	default:
		if tablet.Founders == nil {
			tablet.Founders = tablet.Replicas
		}
		tablet.Replicas = r.Keep
	}
	tablet.Generation++
	s.tables.Put(&record)
	return true
}
