package isolation

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// expect checks the kind of an anomaly. The empty kind stands for a valid history.
func expect(t *testing.T, err error, want Kind) {
	t.Helper()
	var found *Anomaly
	if want == "" && err != nil || want != "" && (!errors.As(err, &found) || found.Kind != want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestCheckLists(t *testing.T) {
	const x, y = 1, 2
	r := func(key int, list ...int) Op { return Op{Key: key, List: list} }
	w := func(key, element int) Op { return Op{Key: key, Element: element} }
	undone := Op{Key: x, Element: 9, Undone: true}
	// The transactions of one period overlap, and end before the next period.
	in := func(period time.Duration, outcome Outcome, ops ...Op) Transaction {
		return Transaction{Began: 2 * period, Ended: 2*period + 1, Outcome: outcome, Ops: ops}
	}
	ok := func(period time.Duration, ops ...Op) Transaction { return in(period, Committed, ops...) }
	type history = []Transaction
	for _, tc := range []struct {
		name    string
		history history
		want    Kind
	}{
		{"serial", history{ok(0, w(x, 1), r(x, 1), w(x, 2)), ok(1, r(x, 1, 2), w(x, 3), r(x, 1, 2, 3)), ok(2, r(x, 1, 2, 3), r(y))}, ""},
		{"write skew", history{ok(0, r(x), r(y), w(x, 1)), ok(0, r(x), r(y), w(y, 2)), ok(1, r(x, 1), r(y, 2))}, ""},
		{"read-only anomaly", history{ok(0, r(x), r(y), w(x, 1)), ok(0, w(y, 2)), ok(0, r(x), r(y, 2))}, ""},
		{"concurrent write missed", history{ok(0, w(x, 1)), ok(0, r(x))}, ""},
		{"savepoint", history{ok(0, w(x, 1), undone, w(x, 2)), ok(1, r(x, 1, 2))}, ""},
		{"unknown never commits", history{in(0, Unknown, w(x, 1)), ok(1, w(x, 2)), ok(2, r(x, 2))}, ""},
		{"unknown commits late", history{in(0, Unknown, w(x, 1)), ok(1, r(x)), ok(2, r(x, 1))}, ""},
		{"unknown runs late", history{in(0, Unknown, w(x, 1)), ok(1, w(x, 2)), ok(2, r(x, 2, 1))}, ""},
		{"aborted reads its own write", history{in(0, Aborted, w(x, 1), r(x, 1)), ok(1, r(x))}, ""},

		{"garbage", history{ok(0, r(x, 7))}, GarbageRead},
		{"element of another list", history{ok(0, w(y, 1)), ok(1, r(x, 1))}, GarbageRead},
		{"applied twice", history{ok(0, w(x, 1)), ok(1, r(x, 1, 1))}, DuplicateWrite},
		{"G1a", history{in(0, Aborted, w(x, 1)), ok(0, r(x, 1))}, AbortedRead},
		{"undone append read", history{ok(0, undone), ok(1, r(x, 9))}, AbortedRead},
		{"undone append read by its writer", history{ok(0, undone, r(x, 9))}, AbortedRead},
		{"G1b", history{ok(0, w(x, 1), w(x, 2)), ok(0, r(x, 1))}, IntermediateRead},
		{"first append lost", history{ok(0, w(x, 1), w(x, 2)), ok(1, r(x, 2))}, IntermediateRead},
		{"interleaved appends", history{ok(0, w(x, 1), w(x, 2)), ok(0, w(x, 3)), ok(1, r(x, 1, 3, 2))}, IntermediateRead},
		{"own write missed", history{ok(0, w(x, 1), r(x))}, InternalRead},
		{"own write read early", history{ok(0, r(x, 1), w(x, 1))}, InternalRead},
		{"non-repeatable read", history{ok(0, r(x), r(x, 1)), ok(0, w(x, 1))}, InternalRead},
		{"diverging replicas", history{ok(0, w(x, 1)), ok(0, w(x, 2)), ok(1, r(x, 1, 2)), ok(1, r(x, 2, 1))}, IncompatibleOrder},
		{"G0", history{ok(0, w(x, 1), w(y, 2)), ok(0, w(x, 3), w(y, 4)), ok(1, r(x, 1, 3), r(y, 4, 2))}, DependencyCycle},
		{"G1c", history{ok(0, w(x, 1), r(y, 2)), ok(0, w(y, 2), r(x, 1))}, DependencyCycle},
		{"P4", history{ok(0, r(x), w(x, 1)), ok(0, r(x), w(x, 2)), ok(1, r(x, 1, 2))}, DependencyCycle},
		{"G-single", history{ok(0, w(x, 1), w(y, 2)), ok(0, r(x), r(y, 2))}, DependencyCycle},
		{"G-single in an aborted reader", history{ok(0, w(x, 1), w(y, 2)), in(0, Aborted, r(x), r(y, 2))}, DependencyCycle},
		{"long fork", history{ok(0, w(x, 1)), ok(0, w(y, 2)), ok(0, r(x, 1), r(y)), ok(0, r(x), r(y, 2))}, DependencyCycle},
		{"unknown is torn", history{in(0, Unknown, w(x, 1), w(y, 2)), ok(1, r(x, 1), r(y))}, DependencyCycle},
		{"stale read", history{ok(0, w(x, 1)), ok(1, r(y)), ok(2, r(x)), ok(3, r(x, 1))}, RealTimeCycle},
		{"lost write", history{ok(0, w(x, 1)), ok(1, r(x))}, RealTimeCycle},
		{"overwritten write", history{ok(0, w(x, 1)), ok(0, w(x, 2)), ok(1, r(x, 2))}, RealTimeCycle},
		{"writes out of order", history{ok(0, w(x, 1)), ok(1, w(x, 2)), ok(2, r(x, 2, 1))}, RealTimeCycle},
		{"read from the future", history{ok(0, r(x, 1)), ok(1, w(x, 1))}, RealTimeCycle},
		{"unknown vanishes", history{in(0, Unknown, w(x, 1)), in(1, Aborted, r(x, 1)), ok(2, r(x))}, RealTimeCycle},
	} {
		t.Run(tc.name, func(t *testing.T) {
			expect(t, CheckLists(tc.history), tc.want)
			slices.Reverse(tc.history)
			expect(t, CheckLists(tc.history), tc.want)
		})
	}
}

func TestCycleReport(t *testing.T) {
	err := CheckLists([]Transaction{
		{Client: 1, Began: 0, Ended: time.Second, Outcome: Committed, Ops: []Op{{Key: 5, Element: 1}}},
		{Client: 2, Began: 2 * time.Second, Ended: 3 * time.Second, Outcome: Committed, Ops: []Op{{Key: 5}}},
	})
	want := `
	client 1, 0s to 1s, committed {append 5: 1}
ended before the start of
	client 2, 2s to 3s, committed {read 5: []}
read list 5 without the write of the first`
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// defect is a way in which simulate departs from snapshot isolation.
type defect string

const (
	staleSnapshots defect = "stale snapshots"
	noConflicts    defect = "no conflict check"
	readCommitted  defect = "read committed"
	partialCommits defect = "partial commits"
	// checkedReads is stricter: it makes the store serializable.
	checkedReads defect = "checked reads"
)

// simulate runs random, interleaved transactions on a model of a multi-version store.
func simulate(seed uint64, flaw defect) (history []Transaction) {
	const clients, keys, steps = 4, 5, 400
	type running struct {
		Transaction
		snapshot, appended map[int][]int
	}
	random := rand.New(rand.NewPCG(seed, 0))
	versions := []map[int][]int{{}}
	var open [clients]*running
	for step := 1; step <= steps; step++ {
		client, key, latest := random.IntN(clients), random.IntN(keys), versions[len(versions)-1]
		txn := open[client]
		switch action := random.IntN(3); {
		case txn == nil:
			txn = &running{Transaction{Client: client, Began: time.Duration(step)}, latest, map[int][]int{}}
			if flaw == staleSnapshots {
				txn.snapshot = versions[max(0, len(versions)-2)]
			}
			open[client] = txn
		case action == 0:
			from := txn.snapshot
			if flaw == readCommitted {
				from = latest
			}
			txn.Ops = append(txn.Ops, Op{Key: key, List: slices.Concat(from[key], txn.appended[key])})
		case action == 1:
			txn.Ops = append(txn.Ops, Op{Key: key, Element: step})
			txn.appended[key] = append(txn.appended[key], step)
		default:
			txn.Ended, txn.Outcome = time.Duration(step), Committed
			next := maps.Clone(latest)
			for k, elements := range txn.appended {
				if len(latest[k]) != len(txn.snapshot[k]) && flaw != noConflicts {
					txn.Outcome = Aborted
				}
				if flaw != partialCommits || k != key {
					next[k] = slices.Concat(latest[k], elements)
				}
			}
			isStale := func(op Op) bool { return len(latest[op.Key]) != len(txn.snapshot[op.Key]) }
			if flaw == checkedReads && len(txn.appended) > 0 && slices.ContainsFunc(txn.Ops, isStale) {
				txn.Outcome = Aborted
			}
			if txn.Outcome == Committed && len(txn.appended) > 0 {
				versions = append(versions, next)
			}
			if random.IntN(10) == 0 {
				txn.Outcome = Unknown
			}
			history, open[client] = append(history, txn.Transaction), nil
		}
	}
	last := Transaction{Began: steps + 1, Ended: steps + 2, Outcome: Committed}
	for key := range keys {
		last.Ops = append(last.Ops, Op{Key: key, List: versions[len(versions)-1][key]})
	}
	return append(history, last)
}

func TestSimulatedStores(t *testing.T) {
	const runs = 200
	for seed := range uint64(runs) {
		if err := CheckLists(simulate(seed, "")); err != nil {
			t.Fatalf("seed %d, correct store: %v", seed, err)
		}
	}
	// A defect need not show in every short history.
	for _, flaw := range []defect{staleSnapshots, noConflicts, readCommitted, partialCommits} {
		found := 0
		for seed := range uint64(runs) {
			if errors.As(CheckLists(simulate(seed, flaw)), new(*Anomaly)) {
				found++
			}
		}
		if t.Logf("%s: found in %d of %d histories", flaw, found, runs); found < runs/2 {
			t.Fail()
		}
	}
}
