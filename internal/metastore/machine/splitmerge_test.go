package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func TestReshapesReplaceTabletsInOneStep(t *testing.T) {
	s := stateWithNodes(t, 3)
	requests := 0
	id := func() string { requests++; return fmt.Sprint("r", requests) }
	table := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: id(), Table: metastoretest.HashTable("t", 3, 3)})).Table
	plain := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: id(), Table: metastoretest.PlainTable("p", 3)})).Table
	ask := func(kind metastore.JobKind, at *catalog.Splitter, tablets ...catalog.TabletID) metastore.Answer {
		return applyTo(t, s, metastore.CmdReshape, metastore.ReshapeTablets{RequestID: id(), Kind: kind, Tablets: tablets, At: at})
	}
	middle := table.Tablets[1]
	at := &catalog.Splitter{Columns: []int{1}, Buckets: 24, Bucket: 10}
	for name, bad := range map[string]struct {
		answer metastore.Answer
		want   sqlstate.Code
	}{
		"no tablet":        {ask(metastore.JobSplit, at, 4711), sqlstate.UndefinedObject},
		"outside":          {ask(metastore.JobSplit, at, table.Tablets[0].ID), sqlstate.InvalidParameter},
		"other buckets":    {ask(metastore.JobSplit, &catalog.Splitter{Columns: []int{1}, Buckets: 8, Bucket: 10}, middle.ID), sqlstate.FeatureNotSupported},
		"a key of hashes":  {ask(metastore.JobSplit, &catalog.Splitter{Columns: []int{1}, Key: metastoretest.Key(1)}, middle.ID), sqlstate.FeatureNotSupported},
		"another column":   {ask(metastore.JobSplit, &catalog.Splitter{Columns: []int{2}, Buckets: 24, Bucket: 10}, middle.ID), sqlstate.FeatureNotSupported},
		"nowhere":          {ask(metastore.JobSplit, nil, middle.ID), sqlstate.InvalidParameter},
		"not neighbours":   {ask(metastore.JobMerge, nil, table.Tablets[0].ID, table.Tablets[2].ID), sqlstate.InvalidParameter},
		"two tables":       {ask(metastore.JobMerge, nil, table.Tablets[0].ID, plain.Tablets[0].ID), sqlstate.UndefinedObject},
		"one tablet twice": {ask(metastore.JobMerge, nil, middle.ID, middle.ID), sqlstate.UndefinedObject},
	} {
		if bad.answer.Rejected == nil || bad.answer.Rejected.Code != bad.want {
			t.Errorf("%s: %+v", name, bad.answer)
		}
	}
	claim := func(job uint64, epoch uint64) metastore.Job {
		t.Helper()
		return *mustAccept(t, applyTo(t, s, jobs.CmdClaimJob, metastore.ClaimJob{RequestID: id(), ID: job, Epoch: epoch, Owner: 1})).Job
	}
	publish := func(job uint64, epoch uint64) metastore.Answer {
		return applyTo(t, s, metastore.CmdPublishReshape, metastore.PublishReshape{RequestID: id(), ID: job, Epoch: epoch})
	}
	advance := func(job, epoch uint64) {
		t.Helper()
		mustAccept(t, applyTo(t, s, jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: id(), ID: job, Epoch: epoch, From: metastore.PhaseBuilding, To: metastore.PhaseCatching}))
	}
	reshaped := func(kind metastore.JobKind, at *catalog.Splitter, tablets ...catalog.TabletID) (metastore.Job, *catalog.Table) {
		t.Helper()
		job := mustAccept(t, ask(kind, at, tablets...)).Job
		claim(job.ID, 0)
		advance(job.ID, 1)
		answer := mustAccept(t, publish(job.ID, 1))
		mustAccept(t, applyTo(t, s, jobs.CmdEndJob, metastore.EndJob{RequestID: id(), ID: job.ID, Epoch: 1, From: metastore.PhasePublished, State: metastore.JobDone}))
		return *answer.Job, answer.Table
	}

	report := func(node catalog.NodeID, tablets ...metastore.TabletReport) {
		t.Helper()
		mustAccept(t, applyTo(t, s, membership.CmdReportTablets, metastore.ReportTablets{Node: node, Tablets: tablets}))
	}
	report(1, metastore.TabletReport{Tablet: middle.ID, Bytes: 3 << 30})
	report(2, metastore.TabletReport{Tablet: middle.ID, Bytes: 3 << 30}, metastore.TabletReport{Tablet: table.Tablets[2].ID, Bytes: 2 << 30})
	mustReject(t, ask(metastore.JobMerge, nil, middle.ID, table.Tablets[2].ID), sqlstate.ProgramLimitExceeded)
	report(2, metastore.TabletReport{Tablet: table.Tablets[2].ID, Bytes: 1 << 30})

	job := mustAccept(t, ask(metastore.JobSplit, at, middle.ID)).Job
	mustReject(t, ask(metastore.JobMerge, nil, middle.ID, table.Tablets[2].ID), sqlstate.ObjectInUse)
	first, _ := jobOf(claim(job.ID, 0))
	mustReject(t, publish(job.ID, 1), sqlstate.SerializationFailure) // nothing is built yet
	// Another epoch has other targets, and the first one publishes nothing.
	again := claim(job.ID, 1)
	second, _ := jobOf(again)
	if len(second.Targets) != 2 || second.Targets[0].ID <= first.Targets[1].ID || again.Phase != metastore.PhaseBuilding {
		t.Fatalf("targets %+v, then %+v", first.Targets, second.Targets)
	}
	placed := func() (ids []catalog.TabletID) {
		eachPlacedTablet(s.Snapshot(), func(of *catalog.Table, tablet *catalog.Tablet) {
			if of.ID == table.ID {
				ids = append(ids, tablet.ID)
			}
		})
		return ids
	}
	if got, want := placed(), slices.Concat(metastore.TabletIDs(table.Tablets), metastore.TabletIDs(second.Targets)); !slices.Equal(got, want) {
		t.Fatalf("placed are %v, not %v", got, want)
	}
	advance(job.ID, 2)
	mustReject(t, publish(job.ID, 1), sqlstate.SerializationFailure)
	version := s.Snapshot().Version
	now := mustAccept(t, publish(job.ID, 2)).Table
	want := []catalog.TabletID{table.Tablets[0].ID, second.Targets[0].ID, second.Targets[1].ID, table.Tablets[2].ID}
	if !slices.Equal(metastore.TabletIDs(now.Tablets), want) || now.Version != table.Version || now.Layout != version+1 || now.Layout != s.Snapshot().Version {
		t.Fatalf("the table is %+v", now)
	}
	if low, high := now.Tablets[1], now.Tablets[2]; low.BucketHigh != 10 || high.BucketLow != 10 || low.Generation != middle.Generation+1 {
		t.Fatalf("the tablets are %+v and %+v", low, high)
	}
	if got := placed(); !slices.Contains(got, middle.ID) {
		t.Fatalf("placed are %v, without the source", got)
	}
	mustReject(t, applyTo(t, s, jobs.CmdEndJob, metastore.EndJob{RequestID: id(), ID: job.ID, Epoch: 2, From: metastore.PhasePublished, State: metastore.JobAborted}), sqlstate.ObjectNotInState)
	mustAccept(t, applyTo(t, s, jobs.CmdEndJob, metastore.EndJob{RequestID: id(), ID: job.ID, Epoch: 2, From: metastore.PhasePublished, State: metastore.JobDone}))
	if got := placed(); slices.Contains(got, middle.ID) {
		t.Fatalf("placed are %v, with the source", got)
	}
	// Followers of followers, and a table that comes to be partitioned.
	merged, now := reshaped(metastore.JobMerge, nil, now.Tablets[2].ID, now.Tablets[1].ID)
	detail, _ := jobOf(merged)
	if got := s.Snapshot().Follow(middle.ID); !slices.Equal(got, metastore.TabletIDs(detail.Targets)) || len(now.Tablets) != 3 {
		t.Fatalf("tablet %d is followed by %v", middle.ID, got)
	}
	_, ranged := reshaped(metastore.JobSplit, &catalog.Splitter{Columns: []int{1}, Key: metastoretest.Key(7)}, plain.Tablets[0].ID)
	if p := ranged.Partitioning; p.Kind != catalog.Range || !slices.Equal(p.Columns, []int{0}) || len(ranged.Tablets) != 2 {
		t.Fatalf("the table is %+v", ranged)
	}
	loaded := NewState()
	keys, values := s.TakeDirty()
	for _, key := range keys {
		if err := loaded.Load([]byte(key), values[key]); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(s.Snapshot().Successors, loaded.Snapshot().Successors); diff != "" {
		t.Fatal(diff)
	}
	mustAccept(t, applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: id(), ID: table.ID}))
	if got := s.Snapshot().Follow(middle.ID); len(got) != 0 || len(s.Snapshot().Successors) != 1 {
		t.Fatalf("a dropped table's tablet is followed by %v", got)
	}
}

func jobOf(j metastore.Job) (metastore.Reshape, bool) { return j.Reshape() }

// A job can be cancelled at any time before it takes effect, whichever node owns it, and then leaves its tablets
// unchanged.
func TestCancelledJobs(t *testing.T) {
	s := stateWithNodes(t, 4)
	requests := 0
	id := func() string { requests++; return fmt.Sprint("r", requests) }
	table := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: id(), Table: metastoretest.HashTable("t", 1, 3)})).Table
	tablet := table.Tablets[0]
	cancel := func(job uint64) metastore.Answer {
		return applyTo(t, s, jobs.CmdCancelJob, metastore.CancelJob{RequestID: id(), ID: job, Cause: "no need", AtUnixMS: 9})
	}
	mustReject(t, cancel(1), sqlstate.UndefinedObject)
	at := &catalog.Splitter{Columns: []int{1}, Buckets: table.Partitioning.Buckets, Bucket: 1}
	split := func(phase string) uint64 {
		t.Helper()
		job := mustAccept(t, applyTo(t, s, metastore.CmdReshape, metastore.ReshapeTablets{RequestID: id(), Kind: metastore.JobSplit, Tablets: []catalog.TabletID{tablet.ID}, At: at})).Job.ID
		if phase == metastore.PhasePlanned {
			return job
		}
		mustAccept(t, applyTo(t, s, jobs.CmdClaimJob, metastore.ClaimJob{RequestID: id(), ID: job, Owner: 1}))
		if phase == metastore.PhaseBuilding {
			return job
		}
		mustAccept(t, applyTo(t, s, jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: id(), ID: job, Epoch: 1, From: metastore.PhaseBuilding, To: metastore.PhaseCatching}))
		return job
	}
	publish := func(job uint64) metastore.Answer {
		return applyTo(t, s, metastore.CmdPublishReshape, metastore.PublishReshape{RequestID: id(), ID: job, Epoch: 1})
	}
	for _, phase := range []string{metastore.PhasePlanned, metastore.PhaseBuilding, metastore.PhaseCatching} {
		job := split(phase)
		if got := mustAccept(t, cancel(job)).Job; got.State != metastore.JobAborted || got.Error != "no need" || got.UpdatedUnixMS != 9 {
			t.Errorf("in phase %s the job becomes %+v", phase, got)
		}
		mustReject(t, publish(job), sqlstate.SerializationFailure)
		mustReject(t, cancel(job), sqlstate.ObjectNotInState)
	}
	move := mustAccept(t, applyTo(t, s, jobs.CmdMoveReplica, metastore.MoveReplica{RequestID: id(), Tablet: tablet.ID, From: tablet.Replicas[0].Node, To: 4})).Job
	mustAccept(t, cancel(move.ID))
	under, _ := s.Snapshot().Move(tablet.ID)
	if job, _ := s.Snapshot().Job(move.ID); under.Phase != metastore.MoveAborting || job.State != metastore.JobRunning || job.Error != "no need" {
		t.Fatalf("the move is %+v, its job %+v", under, job)
	}
	mustAccept(t, applyTo(t, s, jobs.CmdFinishMove, metastore.FinishMove{RequestID: id(), Tablet: tablet.ID, New: under.New.ID}))
	job := split(metastore.PhaseCatching)
	mustAccept(t, publish(job))
	mustReject(t, cancel(job), sqlstate.ObjectNotInState)
}

// eachPlacedTablet visits all tablets that nodes must run.
func eachPlacedTablet(s *metastore.MetaSnapshot, f func(*catalog.Table, *catalog.Tablet)) {
	metastore.EachTable(s, func(t *catalog.Table) {
		for i := range t.Tablets {
			f(t, &t.Tablets[i])
		}
	})
	metastore.EachUnlistedTablet(s, f)
}
