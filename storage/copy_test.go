package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

// copied applies the steps of copies to targets, each of which is given twice
// now and then, as after an answer that was lost.
type copied struct {
	t       *testing.T
	rng     *rand.Rand
	targets []*Tablet
	steps   int
}

func (c *copied) take(step CopyStep) error {
	c.steps++
	target := c.targets[step.Target]
	adopt := step.Adopt
	adopt.Txn = fmt.Sprint("adopt ", c.steps)
	if step.Segment != nil {
		if parts := step.Segment.Parts(); len(parts) == 1 && c.rng.IntN(2) == 0 {
			adopt.Inline = parts[0]
		} else {
			for i, p := range parts {
				apply(c.t, target, Stage{Txn: adopt.Txn, Part: uint32(i), Parts: uint32(len(parts)), Data: p})
			}
			adopt.Segments = 1
		}
	}
	raw, err := command.Encode(adopt)
	if err != nil {
		return err
	}
	for range 1 + c.rng.IntN(2) {
		decoded, err := command.Decode(raw)
		if err != nil {
			return err
		}
		if r := apply(c.t, target, decoded)[0]; r.Outcome != Committed || r.Err != nil {
			return fmt.Errorf("adopting: %v, %v", r.Outcome, r.Err)
		}
	}
	return nil
}

// rowsAt lists the keys and values that a tablet has at a timestamp, by key.
func rowsAt(t *testing.T, tab *Tablet, ts uint64) [][2]int64 {
	t.Helper()
	b := readAll(t, tab, ts)
	out := make([][2]int64, b.Len)
	for i := range out {
		out[i] = [2]int64{columnar.Values[int64](b.Cols[0])[i], columnar.Values[int64](b.Cols[1])[i]}
	}
	slices.SortFunc(out, func(a, b [2]int64) int { return int(a[0] - b[0]) })
	return out
}

// What a copy makes of a tablet, while that is written to and compacted, is the
// tablet's rows at every time that the retention covers.
func TestCopyFollowsATablet(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { copyFollows(t, seed) })
	}
}

func copyFollows(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 11))
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	now := time.UnixMicro(1 << 30)
	s := openQuiet(t, t.TempDir(), Options{
		CompactAfter: 2, QuietAfter: time.Nanosecond, DeletedHistory: 40 * time.Microsecond, History: time.Millisecond,
		Now: func() time.Time { return now },
	})
	retention := []time.Duration{0, 300 * time.Microsecond, time.Hour, time.Hour}[seed%4]
	s.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: retention}, true })
	source := numberedTablet(t, s, table, 1)
	tick := func() uint64 {
		now = now.Add(10 * time.Microsecond)
		return uint64(now.UnixMicro()) << 12
	}
	txns, times := 0, []uint64(nil)
	write := func() {
		txns++
		id := fmt.Sprint("w", txns)
		switch op := rng.IntN(12); {
		case op == 0:
			apply(t, source, Truncate{Txn: id, Timestamp: tick()})
		case op <= 3:
			if err := compactFully(source); err != nil {
				t.Fatal(err)
			}
		default:
			keys := make([]int64, 1+rng.IntN(40))
			for i := range keys {
				keys[i] = rng.Int64N(300)
			}
			seg := encoded(t, table, vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(slices.Repeat([]int64{int64(txns)}, len(keys))...)))
			apply(t, source, Commit{Txn: id, Timestamp: tick(), Inline: seg.Parts()[0], OnConflict: OnConflictReplace})
		}
	}
	for range 30 {
		write()
		times = append(times, timestampOf(now))
	}
	var splitter *catalog.Splitter
	kinds := []*catalog.Splitter{
		nil,
		{Columns: []int{1}, Buckets: 16, Bucket: 7},
		{Columns: []int{1}, Key: catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(120)}, 0)},
	}
	splitter = kinds[seed%3]
	c := &copied{t: t, rng: rng, targets: []*Tablet{numberedTablet(t, s, table, 2)}}
	if splitter != nil {
		c.targets = append(c.targets, numberedTablet(t, s, table, 3))
	}
	since := source.HistoryStart()
	copy := source.NewCopy(splitter, make([]uint64, len(c.targets)), since)
	defer copy.Release()
	for range 6 {
		if _, err := copy.Round(context.Background(), c.take); err != nil {
			t.Fatal(err)
		}
		for range rng.IntN(12) {
			write()
			if rng.IntN(3) == 0 {
				times = append(times, uint64(now.UnixMicro())<<12)
			}
			if rng.IntN(4) == 0 {
				if err := compactFully(c.targets[0]); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if _, err := copy.Round(context.Background(), c.take); err != nil {
		t.Fatal(err)
	}
	if round, err := copy.Round(context.Background(), c.take); err != nil || round.Rows+round.Marks != 0 {
		t.Fatalf("a round with nothing new: %+v, %v", round, err)
	}
	times = append(times, uint64(now.UnixMicro())<<12)
	checked := 0
	for _, ts := range times {
		if ts < since || slices.ContainsFunc(append(c.targets, source), func(tab *Tablet) bool { return tab.views.current().horizon > ts }) {
			continue
		}
		checked++
		want := rowsAt(t, source, ts)
		var got [][2]int64
		for i, target := range c.targets {
			rows := rowsAt(t, target, ts)
			for _, r := range rows {
				if splitter != nil && splitter.Upper(catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(r[0])}, 0)) != (i == 1) {
					t.Fatalf("key %d is in the wrong tablet %d", r[0], i)
				}
			}
			got = append(got, rows...)
		}
		slices.SortFunc(got, func(a, b [2]int64) int { return int(a[0] - b[0]) })
		if !slices.Equal(got, want) {
			t.Fatalf("at %d there are %v, not %v", ts, got, want)
		}
	}
	if checked == 0 || retention == time.Hour && checked < len(times) {
		t.Fatalf("%d of %d times were compared", checked, len(times))
	}
	// A write that is repeated with the same id answers as it did before.
	for _, target := range c.targets {
		for id, want := range source.state.replicated.finished {
			if got, ok := target.state.replicated.finished[id]; !ok || got.Result != want.Result {
				t.Fatalf("transaction %s is %+v, not %+v", id, got, want)
			}
		}
		if rows := uint64(len(rowsAt(t, target, times[len(times)-1]))); rows != target.Rows() {
			t.Fatalf("tablet %d counts %d rows, not %d", target.id, target.Rows(), rows)
		}
	}
	if _, err := c.targets[0].Snapshot(since - 1); since > 0 && sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Fatalf("a read below the copied history: %v", err)
	}
}

func TestAdoptRefusesWhatDoesNotFit(t *testing.T) {
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	tab := numberedTablet(t, openQuiet(t, t.TempDir(), Options{}), table, 1)
	part := encoded(t, table, vectortest.IntsBatch(1, 2, 3)).Parts()[0]
	for name, c := range map[string]Adopt{
		"a lost step":      {First: 4, Inline: part, Times: []RowTime{{Row: 0, Time: 5}}},
		"no times":         {Inline: part},
		"a late time":      {Inline: part, Times: []RowTime{{Row: 1, Time: 5}}},
		"rows beyond":      {Inline: part, Times: []RowTime{{Row: 0, Time: 5}, {Row: 3, Time: 6}}},
		"marks unordered":  {Inline: part, Times: []RowTime{{Row: 0, Time: 5}}, Dead: []RowTime{{Row: 1, Time: 6}, {Row: 1, Time: 7}}},
		"marks of nothing": {Marks: []RowTime{{Row: 9, Time: 6}}},
		"nothing staged":   {Segments: 1},
	} {
		c.Txn = name
		if r := apply(t, tab, c)[0]; r.Outcome != Aborted || sqlstate.CodeOf(r.Err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v, %v", name, r.Outcome, r.Err)
		}
	}
	if tab.Rows() != 0 {
		t.Fatalf("%d rows", tab.Rows())
	}
}

func isSealed(err error) bool {
	_, ok := err.(*SealedError)
	return ok
}

// numberedTablet opens the tablet with an id.
func numberedTablet(t testing.TB, s *Store, table *catalog.Table, id catalog.TabletID) *Tablet {
	t.Helper()
	tab, err := s.OpenTablet(table, id)
	if err != nil {
		t.Fatal(err)
	}
	return tab
}

// A tablet is divided where Quantile says, and no row is lost that arrives during the copy.
func TestCopyDividesAtAQuantile(t *testing.T) {
	for _, key := range [][]int{nil, {0}} {
		table, s := vectortest.TableOf(key, catalog.BigInt, catalog.BigInt), openQuiet(t, t.TempDir(), Options{})
		source := numberedTablet(t, s, table, 1)
		write := func(from, to int64) {
			var keys []int64
			for k := from; k < to; k++ {
				keys = append(keys, k)
			}
			seg := encoded(t, table, vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...)))
			apply(t, source, Commit{Txn: fmt.Sprint(from), Timestamp: uint64(to), Inline: seg.Parts()[0]})
		}
		write(0, 1024)
		at, err := source.Quantile(t.Context(), table, &catalog.Tablet{}, 0.75)
		if err != nil {
			t.Fatal(err)
		}
		c := &copied{t: t, rng: rand.New(rand.NewPCG(1, 1)), targets: []*Tablet{numberedTablet(t, s, table, 2), numberedTablet(t, s, table, 3)}}
		copy := source.NewCopy(at, make([]uint64, 2), 0)
		defer copy.Release()
		if _, err := copy.Round(t.Context(), c.take); err != nil || c.targets[0].Rows() != 768 || c.targets[1].Rows() != 256 {
			t.Fatalf("key %v: %d and %d rows, %v", key, c.targets[0].Rows(), c.targets[1].Rows(), err)
		}
		write(1024, 3000)
		if _, err := copy.Round(t.Context(), c.take); err != nil {
			t.Fatal(err)
		}
		got := slices.Concat(rowsAt(t, c.targets[0], 3000), rowsAt(t, c.targets[1], 3000))
		if slices.SortFunc(got, func(a, b [2]int64) int { return int(a[0] - b[0]) }); !slices.Equal(got, rowsAt(t, source, 3000)) {
			t.Fatalf("key %v: the targets have %d rows", key, len(got))
		}
	}
}

// A replica that lags behind the metadata would copy rows without a column, or without history that must stay.
func TestCopyRefusesWhatItsReplicaDoesNotKnow(t *testing.T) {
	wide := vectortest.IntsTable()
	wide.AssignColumnIDs()
	narrow := *wide
	narrow.Columns, narrow.NextColumnID = wide.Columns[:1], wide.ColumnID(1)
	for name, tc := range map[string]struct {
		table          *catalog.Table
		knowsRetention bool
	}{"a column": {&narrow, true}, "the retention": {wide, false}} {
		t.Run(name, func(t *testing.T) {
			s := openQuiet(t, t.TempDir(), Options{})
			s.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{}, tc.knowsRetention })
			source, target := numberedTablet(t, s, tc.table, 1), numberedTablet(t, s, wide, 2)
			seg := encoded(t, wide, vectortest.BatchOf(vectortest.Ints(1, 2), vectortest.Ints(10, 20)))
			mustOutcome(t, source, Committed, Commit{Txn: "a", Timestamp: 5, Inline: seg.Parts()[0]})
			c := &copied{t: t, rng: rand.New(rand.NewPCG(1, 1)), targets: []*Tablet{target}}
			copyAll := func() error {
				copy := source.NewCopy(nil, make([]uint64, 1), 0)
				defer copy.Release()
				_, err := copy.Round(t.Context(), c.take)
				return err
			}
			if err := copyAll(); sqlstate.CodeOf(err) != sqlstate.SerializationFailure || c.steps != 0 {
				t.Fatalf("%v after %d steps, want 40001 before the first", err, c.steps)
			}
			tc.knowsRetention = true
			if err := errors.Join(source.SetTable(wide), copyAll()); err != nil {
				t.Fatal(err)
			}
			if got := rowsAt(t, target, 5); !slices.Equal(got, [][2]int64{{1, 10}, {2, 20}}) {
				t.Errorf("the second copy has the rows %v", got)
			}
			mustOutcome(t, source, Committed, Truncate{Txn: "b", Timestamp: 6})
			if settle(t, source); partCount(t, source) != 0 {
				t.Error("the refused copy still pins the source's rows")
			}
		})
	}
}

func TestAdoptOfAnUnreadableSegmentAbortsOnlyItself(t *testing.T) {
	l := newTimeline(t, Options{})
	tab, times := l.tablet(1), []RowTime{{Row: 0, Time: 5}}
	part := pairs(t, 1, 10, 2, 20).Parts()[0]
	bad := Adopt{Txn: "bad", Inline: part[:10], Times: times, Horizon: 9}
	if r := mustOutcome(t, tab, Aborted, bad)[0]; sqlstate.CodeOf(r.Err) != sqlstate.ProtocolViolation {
		t.Errorf("the cause is %v", r.Err)
	}
	mustOutcome(t, tab, Committed, Adopt{Txn: "good", Inline: part, Times: times})
	l.reopen()
	tab, bad.Inline, bad.First = l.tablet(1), part, 2
	mustOutcome(t, tab, Aborted, bad) // The outcome is final.
	l.mustRead(tab, 5, [][2]int64{{1, 10}, {2, 20}})
	if staged, parts := tab.Staged(), partCount(t, tab); len(staged) != 0 || parts != 1 {
		t.Errorf("%d parts are stored, and %+v is staged", parts, staged)
	}
}
