package follow

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

// play extends a round. Each read finds a row, unless it begins before its table's horizon.
func play(r *round, reply archiveproto.Reply, current bool, horizons map[catalog.TableID]int64) {
	r.extend(&reply, current)
	for _, t := range r.pending {
		if t.done, t.rows = true, 1; t.after < horizons[t.table.ID] {
			t.lost = "gone"
		}
	}
	r.settle()
}

func fetched(r *round) (all []string) {
	for _, t := range r.fetched {
		all = append(all, described(t.read))
	}
	return all
}

func TestFarBehindMakesOneGapAndOneCopy(t *testing.T) {
	r, horizons := newRound(10, initialCatalog(), nil), map[catalog.TableID]int64{1: 45, 3: 45}
	play(r, archiveproto.Reply{UpTo: 20, Written: ids{1, 2}}, false, horizons)
	play(r, archiveproto.Reply{UpTo: 30, Written: ids{1}, Versions: versions{defined(22, table(3, "c", 1)), dropped(25, 3)}}, false, horizons)
	play(r, archiveproto.Reply{UpTo: 40, Written: ids{1, 2}}, true, horizons) // This copy comes too late as well.
	play(r, archiveproto.Reply{UpTo: 50, Written: ids{1}}, true, horizons)
	expect(t, fetched(r), "e[1] changes 10-20", "e[1] changes 30-40", "a[1 2] copy 50")
	expect(t, r.record(&archive.Header{}).Gaps, archive.Gap{After: 10, Before: 50})
}

func TestGapEndsAtTheNextCopy(t *testing.T) {
	r := newRound(10, initialCatalog(), nil)
	steps := versions{defined(13, table(1, "a", 1)), dropped(15, 1), defined(17, table(1, "a", 1))}
	play(r, archiveproto.Reply{UpTo: 20, Written: ids{1}, Versions: steps}, true, map[catalog.TableID]int64{1: 11})
	expect(t, fetched(r), "a[1] copy 17", "a[1] changes 17-20")
	expect(t, r.record(&archive.Header{}).Gaps, archive.Gap{After: 10, Before: 15})
}

func TestRenamesCrossAnExclusion(t *testing.T) {
	pattern, err := backup.ParsePattern("tmp*")
	if err != nil {
		t.Fatal(err)
	}
	c := initialCatalog()
	c.Tables[1].ForeignKeys = []catalog.ForeignKey{{Name: "k", Parent: 1}}
	r := newRound(10, c, []backup.Pattern{pattern})
	steps := versions{defined(13, table(1, "tmp", 1, 2)), defined(15, table(1, "tmp", 1)), defined(17, table(1, "b", 1))}
	play(r, archiveproto.Reply{UpTo: 20, Written: ids{1}, Versions: steps}, true, nil)
	expect(t, fetched(r), "a[1 2] changes 10-12 until 13", "b[1] copy 17", "b[1] changes 17-20")
	var states [][3]int // the moment, the tables and the foreign keys
	for _, v := range r.versions {
		c = archiveproto.Apply(c, v.Delta)
		states = append(states, [3]int{int(v.At), len(c.Tables), len(tableOf(c, 2).ForeignKeys)})
	}
	expect(t, states, [3]int{13, 1, 0}, [3]int{17, 2, 1})
}

func TestRecordsHaveEachPositionAndResetOnce(t *testing.T) {
	at := func(last int64) []archiveproto.Position {
		return []archiveproto.Position{{ID: 4, Up: archiveproto.Bound{Valid: true, Last: last, Called: true}}}
	}
	q := &metastore.SequenceState{Last: 1}
	q.ID, q.Increment, q.Max = 4, 1, 1000
	r := newRound(10, &metastore.MetaSnapshot{Sequences: []*metastore.SequenceState{q}}, nil)
	within, beyond := archiveproto.Reset{Position: at(200)[0], Requested: 15, Committed: 15}, archiveproto.Reset{Position: at(100)[0], Requested: 25, Committed: 25}
	play(r, archiveproto.Reply{UpTo: 20, Positions: at(5), Resets: []archiveproto.Reset{within, beyond}}, true, nil)
	play(r, archiveproto.Reply{UpTo: 20}, true, nil)
	expect(t, []int64{r.baseCatalog().Sequences[0].Last}, 100)
	play(r, archiveproto.Reply{UpTo: 30, Positions: at(90), Resets: []archiveproto.Reset{beyond}}, true, nil)
	expect(t, r.record(&archive.Header{}).Positions, at(90)...)
	expect(t, r.record(&archive.Header{}).Resets, within, beyond)
	r = r.next()
	play(r, archiveproto.Reply{UpTo: 40, Positions: at(90)}, true, nil)
	expect(t, r.record(&archive.Header{}).Positions)
	expect(t, []int64{r.baseCatalog().Sequences[0].Last, q.Last}, 90, 1)
	r = r.next()
	play(r, archiveproto.Reply{UpTo: 50, Positions: at(90), Resets: []archiveproto.Reset{{Position: at(3)[0], Committed: 45}}}, true, nil)
	expect(t, r.record(&archive.Header{}).Positions, at(90)...)
}

func TestNoBaseAfterAnEmptyInterval(t *testing.T) {
	f := &follower{round: newRound(10, initialCatalog(), nil)}
	f.chain.tail.NeedsBase = true
	for _, upTo := range []int64{10, 11} {
		play(f.round, archiveproto.Reply{UpTo: upTo}, true, nil)
		expect(t, []bool{f.recordIsDue()}, upTo > 10)
	}
}

func TestStepsAdaptWithinBounds(t *testing.T) {
	expect(t, []time.Duration{
		nextStep(time.Minute, true, time.Second), nextStep(maxStep, true, time.Second),
		nextStep(4*time.Minute, true, time.Minute), nextStep(time.Minute, true, time.Hour), nextStep(4*time.Minute, false, 0),
	}, 2*time.Minute, maxStep, 2*time.Minute, time.Minute, 2*time.Minute)
}

func TestAnIdleRecordEndsAnOutage(t *testing.T) {
	f := &follower{round: newRound(10, initialCatalog(), nil)}
	f.chain.tail.NeedsBase, f.chain.stale = true, true // No base is due.
	play(f.round, archiveproto.Reply{UpTo: 11}, true, nil)
	for _, f.recovered = range []bool{false, true} {
		expect(t, []bool{f.recordIsDue()}, f.recovered)
	}
}
