package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/base/retention"
	"skein/sqlstate"
	"skein/storage/internal/vectortest"
)

// shortHistory makes tablets remember four outcomes.
func shortHistory(t *testing.T) {
	old := retention.TabletOutcomes
	retention.TabletOutcomes = 4
	t.Cleanup(func() { retention.TabletOutcomes = old })
}

// evictAll fills a tablet's history with outcomes that have no stamp.
func evictAll(t *testing.T, tab *Tablet) {
	t.Helper()
	for range retention.TabletOutcomes {
		mustOutcome(t, tab, Aborted, Abort{Txn: fmt.Sprint("filler ", tab.ID(), tab.Applied())})
	}
}

// commitAsPrimary commits one key at timestamp 20, with tablet 7 as the other participant.
func commitAsPrimary(t *testing.T, tab *Tablet, txn string, key int64) Commit {
	t.Helper()
	mustOutcome(t, tab, Staged, stages(txn, 0, encoded(t, tab.Table(), vectortest.IntsBatch(key)))...)
	mustOutcome(t, tab, Prepared, Prepare{Txn: txn, Segments: 1, Primary: tab.ID(), Since: 10})
	commit := Commit{Txn: txn, Segments: 1, Timestamp: 20, Since: 10, Participants: []catalog.TabletID{7}}
	mustOutcome(t, tab, Committed, commit)
	return commit
}

func mustBeForgotten(t *testing.T, tab *Tablet, commands ...Command) {
	t.Helper()
	for _, c := range commands {
		if r := apply(t, tab, c)[0]; r.Outcome != Forgotten || r.Err.Code != sqlstate.UnknownTxnOutcome {
			t.Errorf("%T: %s, error %v; want 40003", c, r.Outcome, r.Err)
		}
	}
}

func TestCommitRecordOutlivesTheHistory(t *testing.T) {
	shortHistory(t)
	dir := t.TempDir()
	s := openTest(t, dir)
	tab := mustTablet(t, s, vectortest.IntsTable())
	commit := commitAsPrimary(t, tab, "both", 1)
	evictAll(t, tab)
	apply(t, tab, Truncate{Txn: "truncate", Timestamp: 30})

	follower := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	if err := follower.InstallSnapshot(bytes.NewReader(saved(t, tab)), nil); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, tab := range []*Tablet{follower, mustTablet(t, openTest(t, dir), vectortest.IntsTable())} {
		for _, r := range mustOutcome(t, tab, Committed, Resolve{Txn: "both"}, commit) {
			if r.Timestamp != 20 || r.Inserted != 1 {
				t.Errorf("the record answers %+v", r)
			}
		}
		if records := tab.CommitRecords(); len(records) != 1 || !slices.Equal(records[0].Participants, commit.Participants) || !tab.Finished("both") {
			t.Errorf("records: %+v", records)
		}
		apply(t, tab, Release{Txns: []string{"both", "unknown"}})
		mustBeForgotten(t, tab, commit)
		if n := tab.CommitRecordCount(); n != 0 {
			t.Errorf("%d records after the release", n)
		}
	}
}

func TestSplitsAndMergesCarryRecordsAndDoubts(t *testing.T) {
	shortHistory(t)
	s, table := openTest(t, t.TempDir()), vectortest.IntsTable()
	left, right := numberedTablet(t, s, table, 1), numberedTablet(t, s, table, 2)
	merged := &copied{t: t, rng: rand.New(rand.NewPCG(1, 1)), targets: []*Tablet{numberedTablet(t, s, table, 3)}}
	next := make([]uint64, 1)
	copies := []*Copy{left.NewCopy(nil, next, 1), right.NewCopy(nil, next, 1)}
	round := func() {
		for _, c := range copies {
			if _, err := c.Round(t.Context(), merged.take); err != nil {
				t.Fatal(err)
			}
		}
	}
	commitAsPrimary(t, left, "early", 1)
	round()
	commitAsPrimary(t, right, "late", 2)
	single := Commit{Txn: "single", Timestamp: 21, Since: 15, Inline: encoded(t, table, vectortest.IntsBatch(3)).Parts()[0]}
	mustOutcome(t, right, Committed, single)
	evictAll(t, right)
	round()
	for _, c := range copies {
		c.Release()
	}

	parts := &copied{t: t, rng: merged.rng, steps: merged.steps, targets: []*Tablet{numberedTablet(t, s, table, 4), numberedTablet(t, s, table, 5)}}
	split := merged.targets[0].NewCopy(&catalog.Splitter{}, make([]uint64, 2), 1)
	defer split.Release()
	if _, err := split.Round(t.Context(), parts.take); err != nil {
		t.Fatal(err)
	}
	for _, tab := range append(merged.targets, parts.targets...) {
		evictAll(t, tab)
		mustOutcome(t, tab, Committed, Resolve{Txn: "early"}, Resolve{Txn: "late"})
		mustBeForgotten(t, tab, single)
	}
}

func TestMergePrefersACommitToAnAbort(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	aborted, committed := FinishedTxn{Txn: "x", Result: abortedResult("x"), Stamp: 2}, FinishedTxn{Txn: "x", Result: Result{Outcome: Committed, Timestamp: 5}, Stamp: 1}
	mustOutcome(t, tab, Committed, Adopt{Txn: "adopt", Finished: []FinishedTxn{aborted, committed, aborted}}, Resolve{Txn: "x"})
}

func TestStepsAfterEviction(t *testing.T) {
	shortHistory(t)
	table := vectortest.TableOf(nil, catalog.BigInt, catalog.BigInt)
	tab := mustTablet(t, openTest(t, t.TempDir()), table)
	seg := encoded(t, table, vectortest.BatchOf(vectortest.Ints(1), vectortest.Ints(1)))
	inline := func(txn string, since uint64) Commit {
		return Commit{Txn: txn, Timestamp: since + 1, Since: since, Inline: seg.Parts()[0]}
	}

	// A commit is neither applied twice nor reported as aborted, even after a step without a time.
	mustOutcome(t, tab, Committed, inline("committed", 10))
	evictAll(t, tab)
	mustOutcome(t, tab, Aborted, Resolve{Txn: "committed"})
	mustBeForgotten(t, tab, inline("committed", 10), Abort{Txn: "committed", Since: 10}, Resolve{Txn: "committed", Since: 9})
	evictAll(t, tab)
	mustBeForgotten(t, tab, inline("committed", 10))

	// Delayed steps do not revive an aborted transaction.
	mustOutcome(t, tab, Aborted, Abort{Txn: "inline", Now: 25}, Resolve{Txn: "staged", Now: 25})
	evictAll(t, tab)
	mustBeForgotten(t, tab, inline("inline", 20))
	mustOutcome(t, tab, Staged, stages("staged", 0, seg)...)
	mustOutcome(t, tab, Aborted, Prepare{Txn: "staged", Segments: 1, Primary: 7, Since: 20})

	// A TRUNCATE that was dropped does not commit as an empty transaction.
	mustOutcome(t, tab, Staged, Truncate{Txn: "truncate"})
	mustOutcome(t, tab, Aborted, Resolve{Txn: "truncate", Now: 35})
	evictAll(t, tab)
	mustBeForgotten(t, tab, Commit{Txn: "truncate", Timestamp: 40, Since: 30})

	// A primary commits only what it has prepared.
	mustOutcome(t, tab, Aborted, Commit{Txn: "unprepared", Timestamp: 41, Since: 40, Participants: []catalog.TabletID{7}})
	if rows := tab.Rows(); rows != 1 || tab.Seal().Unfinished != 0 {
		t.Fatalf("%d rows, %d unfinished transactions", rows, tab.Seal().Unfinished)
	}

	// A prepared transaction commits however old it is, and so does a new one.
	mustOutcome(t, tab, Staged, stages("slow", 0, seg)...)
	mustOutcome(t, tab, Prepared, Prepare{Txn: "slow", Segments: 1, Primary: 7, Since: 50})
	mustOutcome(t, tab, Committed, inline("between", 60))
	evictAll(t, tab)
	mustOutcome(t, tab, Committed, Commit{Txn: "slow", Segments: 1, Timestamp: 70, Since: 50}, inline("new", 61))
}

func TestTheFirstTokenStays(t *testing.T) {
	s := openTest(t, t.TempDir())
	tab := mustTablet(t, s, vectortest.IntsTable())
	for _, token := range []uint64{7, 8, 0, 7} {
		if r := mustOutcome(t, tab, Aborted, Resolve{Txn: "claim", Now: 20, Token: token}); r[0].Timestamp != 7 {
			t.Errorf("token %d gets %d", token, r[0].Timestamp)
		}
	}
}

func TestAPrepareOfOtherRowsIsNoRepetition(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	mustOutcome(t, tab, Staged, stages("a", 0, encoded(t, tab.Table(), vectortest.IntsBatch(1)))...)
	mustOutcome(t, tab, Prepared, Prepare{Txn: "a", Segments: 1, Primary: testTablet})
	if r := apply(t, tab, Prepare{Txn: "a", Primary: testTablet})[0]; sqlstate.CodeOf(r.Err) != sqlstate.SerializationFailure {
		t.Errorf("result %+v", r)
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "a", Segments: 1, Timestamp: 10})
}
