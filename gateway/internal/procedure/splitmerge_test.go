package procedure

import (
	"testing"

	"skein/catalog"
	"skein/consensus"
	"skein/sqlstate"
)

func TestWaitForAForgottenJobEnds(t *testing.T) {
	begun := consensus.TableReply{Version: 5, Job: &consensus.Job{ID: 1}}
	if over, err := jobEnded(&consensus.MetaSnapshot{Version: 4}, begun); over || err != nil {
		t.Errorf("metadata from before the job: %v, %v", over, err)
	}
	if over, err := jobEnded(&consensus.MetaSnapshot{Version: 900}, begun); !over || sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		t.Errorf("metadata that has forgotten the job: %v, %v", over, err)
	}
}

func TestSplitWaitsOnlyForAMoveOfItsTablets(t *testing.T) {
	meta := func(jobs ...consensus.Job) *consensus.MetaSnapshot { return &consensus.MetaSnapshot{Jobs: jobs} }
	job := func(kind consensus.JobKind, tablet catalog.TabletID, state consensus.JobState) consensus.Job {
		return consensus.Job{ID: 7, Kind: kind, Tablets: []catalog.TabletID{tablet}, State: state}
	}
	running, done := job(consensus.JobMove, 101, consensus.JobRunning), job(consensus.JobMove, 101, consensus.JobDone)
	for name, c := range map[string]struct {
		earlier, later *consensus.MetaSnapshot
		waits          bool
	}{
		"running":         {meta(running), meta(running), true},
		"begun since":     {meta(), meta(running), true},
		"ended since":     {meta(running), meta(done), true},
		"ended earlier":   {meta(done), meta(done), false},
		"of another":      {meta(), meta(job(consensus.JobMove, 102, consensus.JobRunning)), false},
		"of another kind": {meta(), meta(job(consensus.JobMerge, 101, consensus.JobRunning)), false},
	} {
		if _, waits := moveSince(c.earlier, c.later, []catalog.TabletID{100, 101}); waits != c.waits {
			t.Errorf("%s: waits is %v", name, waits)
		}
	}
}
