package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

func unpaced(context.Context, int) error { return nil }

func checksumOf(t testing.TB, tab *Tablet, table *catalog.Table) uint64 {
	t.Helper()
	pinned := PinRows(tab)
	defer pinned.Release()
	rows, sum, err := pinned.Checksum(t.Context(), table, unpaced)
	if err != nil || rows != tab.Rows() {
		t.Fatalf("the checksum has %d rows of %d: %v", rows, tab.Rows(), err)
	}
	return sum
}

// compareChecksums runs after each step of TestAgainstModel, which has patches, prepared transactions and restarts.
func (mc *machine) compareChecksums(rt *rapid.T) {
	if a, b := checksumOf(mc.t, mc.tab, mc.table), checksumOf(mc.t, mc.peer, mc.table); a != b {
		rt.Fatalf("the replicas have the checksums %x and %x", a, b)
	}
}

// twins are two replicas of a table with every type. They get the same log, and each does its own local work.
type twins struct {
	*testing.T
	rng      *rand.Rand
	now      time.Time
	table    *catalog.Table
	defaults map[int]*columnar.Vector // by column id
	stores   [2]*Store
	tablets  [2]*Tablet
}

func newTwins(t *testing.T, seed uint64) *twins {
	w := &twins{T: t, rng: rand.New(rand.NewPCG(seed, 1)), now: time.UnixMicro(1 << 30), defaults: map[int]*columnar.Vector{}}
	w.table = vectortest.TableOf(nil, vectortest.EveryType()...)
	w.table.AssignColumnIDs()
	for i := range w.stores {
		w.stores[i] = openQuiet(t, t.TempDir(), Options{
			CompactAfter: 2 + 2*i, DeletedHistory: time.Second, Now: func() time.Time { return w.now },
			DefaultOf: func(t *catalog.Table, c int) (*columnar.Vector, error) { return w.defaults[t.ColumnID(c)], nil },
		})
		w.stores[i].SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: time.Duration(i) * time.Hour}, true })
		w.tablets[i] = mustTablet(t, w.stores[i], w.table)
	}
	return w
}

func (w *twins) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *twins) commit(c Commit) {
	w.now = w.now.Add(time.Millisecond)
	c.Txn, c.Timestamp = fmt.Sprint(w.rng.Uint64()), timestampOf(w.now)
	for _, tab := range w.tablets {
		mustOutcome(w, tab, Committed, c)
	}
}

// insert varies the values so that chunks get every encoding.
func (w *twins) insert() {
	rows, cols := 1+w.rng.IntN(1<<w.rng.IntN(9)), []*columnar.Vector(nil)
	for _, c := range w.table.Columns {
		spread, nullOneIn := []int{1, 3, 1000}[w.rng.IntN(3)], []int{0, 0, 1, 4}[w.rng.IntN(4)]
		cols = append(cols, vectortest.Random(w, w.rng, c.Type, rows, spread, nullOneIn))
	}
	w.commit(Commit{Inline: encoded(w, w.table, vectortest.BatchOf(cols...)).Parts()[0]})
}

func (w *twins) delete() {
	var ids []uint64
	for _, seg := range w.tablets[0].views.current().manifest {
		oneIn := 1 + w.rng.IntN(8)
		for _, row := range livePositions(seg) {
			if seg.LiveRows() > 0 && w.rng.IntN(oneIn) == 0 {
				ids = append(ids, seg.RowID(int(row)))
			}
		}
	}
	w.commit(Commit{InlineDelete: ids})
}

// alter replaces a column by one with a default. One replica may learn of it only with a later change.
func (w *twins) alter() {
	next, at := *w.table, w.rng.IntN(len(w.table.Columns))
	added := catalog.Column{Name: fmt.Sprint("added", len(w.defaults)), Type: next.Columns[at].Type, Nullable: true, Default: "x"}
	next.Columns = append(slices.Delete(slices.Clone(next.Columns), at, at+1), added)
	next.AssignColumnIDs()
	value := vectortest.Random(w, w.rng, added.Type, 1, 100, 0)
	value.Const = true
	w.table, w.defaults[next.ColumnID(len(next.Columns)-1)] = &next, value
	for _, tab := range w.tablets[w.rng.IntN(2):] {
		w.must(tab.SetTable(w.table))
	}
}

// split copies one replica's rows to both replicas of a new tablet, as a split or merge does.
func (w *twins) split() {
	source := w.tablets[w.rng.IntN(2)]
	w.must(source.SetTable(w.table))
	var targets [2]*copied
	for i, s := range w.stores {
		w.tablets[i] = numberedTablet(w, s, w.table, source.ID()+1)
		targets[i] = &copied{t: w.T, rng: rand.New(rand.NewPCG(1, 1)), targets: w.tablets[i : i+1]}
	}
	rows := source.NewCopy(nil, []uint64{0}, source.HistoryStart())
	defer rows.Release()
	_, err := rows.Round(w.Context(), func(step CopyStep) error { return errors.Join(targets[0].take(step), targets[1].take(step)) })
	w.must(err)
}

// local changes how one replica stores its rows.
func (w *twins) local() {
	i := w.rng.IntN(2)
	switch tab := w.tablets[i]; w.rng.IntN(5) {
	case 0:
		tab.ForgetHistory(timestampOf(w.now))
		w.must(tab.Vacuum(w.Context()))
	case 1:
		w.must(tab.InstallSnapshot(bytes.NewReader(saved(w.T, w.tablets[1-i])), nil))
	default:
		w.now = w.now.Add(time.Second << w.rng.IntN(14))
		w.must(compactFully(tab))
	}
}

func TestChecksumIgnoresLocalWork(t *testing.T) {
	t.Parallel()
	unlike := 0
	for seed := range uint64(4) {
		w := newTwins(t, seed)
		changes := []func(){w.insert, w.insert, w.insert, w.insert, w.insert, w.delete, w.delete, w.alter, w.alter, w.split}
		for step := range 50 {
			want, table, pinned := checksumOf(t, w.tablets[0], w.table), w.table, PinRows(w.tablets[1])
			w.local()
			for i, tab := range w.tablets {
				if got := checksumOf(t, tab, w.table); got != want {
					t.Fatalf("seed %d, step %d: replica %d has the checksum %x, not %x", seed, step, i, got, want)
				}
			}
			if w.tablets[0].Bytes() != w.tablets[1].Bytes() {
				unlike++
			}
			changes[w.rng.IntN(len(changes))]()
			if _, got, err := pinned.Checksum(t.Context(), table, unpaced); got != want || err != nil {
				t.Fatalf("seed %d, step %d: the pinned rows have the checksum %x, not %x: %v", seed, step, got, want, err)
			}
			pinned.Release()
		}
	}
	if unlike < 50 {
		t.Errorf("the replicas had different segments in only %d steps", unlike)
	}
}

// Equal values under different row ids are a difference, because a later delete would remove different rows.
func TestChecksumCoversRowIDs(t *testing.T) {
	s, table := openTest(t, t.TempDir()), vectortest.TableOf(nil, catalog.BigInt, catalog.BigInt)
	var sums []uint64
	for row := range uint64(2) {
		tab := numberedTablet(t, s, table, catalog.TabletID(1+row))
		insert(t, tab, "a", 1, vectortest.IntsBatch(7, 7))
		mustOutcome(t, tab, Committed, Commit{Txn: "b", Timestamp: 2, InlineDelete: []uint64{row}})
		sums = append(sums, checksumOf(t, tab, table))
	}
	if sums[0] == sums[1] {
		t.Error("the checksums are equal")
	}
}

func TestChecksumEntry(t *testing.T) {
	entry, err := command.Encode(Checksum{Check: 7})
	if err != nil || entry[0] != 10 || !IsChecksum(entry) {
		t.Fatalf("%x, %v", entry, err)
	}
	if c, err := command.Decode(entry); err != nil || c != (Checksum{Check: 7}) {
		t.Errorf("%v, %v", c, err)
	}
}

func TestVerifyResumes(t *testing.T) {
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.IntsTable())
	const segments = 3
	for i := range int64(segments) {
		insert(t, tab, fmt.Sprint(i), uint64(i+1), vectortest.IntsBatch(i))
	}
	var at VerifyPosition
	for run := range segments + 1 {
		err := VerifyFrom(t.Context(), tab, &at, func(context.Context, int) error { return context.Canceled })
		if (err == nil) != (run == segments) {
			t.Fatalf("run %d ends at %+v: %v", run, at, err)
		}
	}
}
