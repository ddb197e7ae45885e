package machine

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func TestJobsStepThroughTheirPhases(t *testing.T) {
	s := stateWithNodes(t, 3)
	table := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "c", Table: metastoretest.HashTable("t", 1, 3)})).Table
	other := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "o", Table: metastoretest.PlainTable("o", 3)})).Table
	ids := []catalog.TabletID{table.Tablets[0].ID, table.Tablets[1].ID}
	n := 0
	create := func(tablets ...catalog.TabletID) metastore.Answer {
		n++
		return applyTo(t, s, jobs.CmdCreateJob, metastore.CreateJob{
			RequestID: fmt.Sprint("create", n), Kind: metastore.JobMove, Tablets: tablets, Phase: "planned", Detail: json.RawMessage(`{"x":1}`), AtUnixMS: 5,
		})
	}
	mustReject(t, create(), sqlstate.InvalidParameter)
	mustReject(t, create(4711), sqlstate.UndefinedObject)
	mustReject(t, create(ids[0], other.Tablets[0].ID), sqlstate.InvalidParameter)
	job := mustAccept(t, create(ids...)).Job
	want := metastore.Job{ID: 1, Kind: metastore.JobMove, Table: table.ID, Tablets: ids, State: metastore.JobRunning, Phase: "planned", Detail: json.RawMessage(`{"x":1}`), CreatedUnixMS: 5, UpdatedUnixMS: 5}
	if diff := cmp.Diff(&want, job); diff != "" {
		t.Fatal(diff)
	}
	mustReject(t, create(ids[1]), sqlstate.ObjectInUse)

	claim := func(id string, epoch uint64, owner catalog.NodeID) metastore.Answer {
		return applyTo(t, s, jobs.CmdClaimJob, metastore.ClaimJob{RequestID: id, ID: 1, Epoch: epoch, Owner: owner, AtUnixMS: 6})
	}
	mustReject(t, claim("nobody", 0, 0), sqlstate.InvalidParameter)
	mustAccept(t, claim("first", 0, 2))
	mustReject(t, claim("late", 0, 3), sqlstate.SerializationFailure)
	if again := mustAccept(t, claim("first", 0, 2)).Job; again.Epoch != 1 || again.Owner != 2 {
		t.Fatalf("a repeated claim answers %+v", again)
	}
	advance := func(id string, epoch uint64, from, to string) metastore.Answer {
		return applyTo(t, s, jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: id, ID: 1, Epoch: epoch, From: from, To: to, Note: "n", AtUnixMS: 7})
	}
	mustReject(t, advance("a0", 0, "planned", "built"), sqlstate.SerializationFailure)
	mustReject(t, advance("a1", 1, "built", "done"), sqlstate.SerializationFailure)
	mustAccept(t, advance("a2", 1, "planned", "built"))
	if j, ok := s.Snapshot().JobOf(ids[1]); !ok || j.Phase != "built" || j.Note != "n" || string(j.Detail) != `{"x":1}` || j.UpdatedUnixMS != 7 {
		t.Fatalf("the job is %+v", j)
	}
	end := func(id, from string, state metastore.JobState) metastore.Answer {
		return applyTo(t, s, jobs.CmdEndJob, metastore.EndJob{RequestID: id, ID: 1, Epoch: 1, From: from, State: state})
	}
	mustReject(t, end("e0", "planned", metastore.JobDone), sqlstate.SerializationFailure)
	mustReject(t, end("e1", "built", metastore.JobRunning), sqlstate.InvalidParameter)
	mustAccept(t, end("e2", "built", metastore.JobDone))
	mustReject(t, end("e3", "built", metastore.JobDone), sqlstate.SerializationFailure)
	mustReject(t, claim("over", 1, 2), sqlstate.SerializationFailure)

	// Jobs outlive a restart, end with their table, and the oldest are forgotten.
	loaded := NewState()
	keys, values := s.TakeDirty()
	for _, key := range keys {
		if err := loaded.Load([]byte(key), values[key]); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(s.Snapshot().Jobs, loaded.Snapshot().Jobs); diff != "" {
		t.Fatal(diff)
	}
	for range jobs.MaxFinished + 2 {
		id := mustAccept(t, create(ids[0])).Job.ID
		mustAccept(t, applyTo(t, s, jobs.CmdEndJob, metastore.EndJob{RequestID: fmt.Sprint("end", id), ID: id, From: "planned", State: metastore.JobAborted, Error: "why"}))
	}
	last := mustAccept(t, create(ids[0])).Job.ID
	if list := s.Snapshot().Jobs; len(list) != jobs.MaxFinished+1 || list[0].ID != 4 {
		t.Fatalf("%d jobs are kept, from %d on", len(list), list[0].ID)
	}
	mustAccept(t, applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: "d", ID: table.ID}))
	if j, _ := s.Snapshot().Job(last); j.State != metastore.JobAborted || j.Error == "" {
		t.Fatalf("after its table was dropped the job is %+v", j)
	}
}

// A seal outlives the memory of its job, which has ended then.
func TestJobsThatAreForgottenAreOver(t *testing.T) {
	s := &metastore.MetaSnapshot{Jobs: []metastore.Job{{ID: 5, State: metastore.JobRunning}, {ID: 9, State: metastore.JobAborted}}}
	for id, want := range map[uint64]bool{3: true, 5: false, 9: true, 11: false} {
		if got := metastore.JobEnded(s, id); got != want {
			t.Errorf("job %d is over: %t", id, got)
		}
	}
}
