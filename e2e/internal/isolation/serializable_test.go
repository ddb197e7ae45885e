package isolation

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestCheckSerializable(t *testing.T) {
	const x, y = 1, 2
	r := func(key int, list ...int) Op { return Op{Key: key, List: list} }
	w := func(key, element int) Op { return Op{Key: key, Element: element} }
	scan := func(key int, rows ...int) Op { return Op{Key: key, Set: true, List: rows} }
	insert := func(key, row int) Op { return Op{Key: key, Set: true, Element: row} }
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
		{"serial", history{ok(0, r(y), w(x, 1)), ok(1, r(x, 1), w(y, 2)), ok(2, r(x, 1), r(y, 2))}, ""},
		{"one missed write", history{ok(0, r(y), w(x, 1)), ok(0, w(y, 2)), ok(1, r(x, 1), r(y, 2))}, ""},
		{"write skew that aborts", history{ok(0, r(y), w(x, 1)), in(0, Aborted, r(x), w(y, 2))}, ""},
		{"unknown commits late", history{in(0, Unknown, r(y), w(x, 1)), ok(1, r(x)), ok(2, r(x, 1))}, ""},
		{"inserts commute", history{ok(0, insert(x, 1)), ok(0, insert(x, 2)), ok(0, scan(x, 2)), ok(1, scan(x, 2, 1))}, ""},
		{"own insert", history{ok(0, scan(x), insert(x, 1), scan(x, 1))}, ""},
		{"inserts into other sets", history{ok(0, scan(x), insert(x, 1)), ok(0, scan(y), insert(y, 2))}, ""},

		{"write skew", history{ok(0, r(x), r(y), w(x, 1)), ok(0, r(x), r(y), w(y, 2))}, SerializationCycle},
		{"write skew of an unknown", history{ok(0, r(y), w(x, 1)), in(0, Unknown, r(x), w(y, 2)), ok(1, r(y, 2))}, SerializationCycle},
		{"read-only anomaly", history{ok(0, r(x), r(y), w(x, 1)), ok(0, w(y, 2)), ok(0, r(x), r(y, 2))}, SerializationCycle},
		{"phantom", history{ok(0, scan(x), insert(x, 1)), ok(0, scan(x), insert(x, 2))}, SerializationCycle},
		{"phantom beside a list", history{ok(0, scan(x), w(y, 1)), ok(0, r(y), insert(x, 2))}, SerializationCycle},

		{"row that nobody inserted", history{ok(0, scan(x, 7))}, GarbageRead},
		{"row of another set", history{ok(0, insert(y, 1)), ok(1, scan(x, 1))}, GarbageRead},
		{"row inserted twice", history{ok(0, insert(x, 1)), ok(1, scan(x, 1, 1))}, DuplicateWrite},
		{"lost row", history{ok(0, insert(x, 1)), ok(1, scan(x))}, RealTimeCycle},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.want == SerializationCycle { // Snapshot isolation allows it.
				expect(t, CheckLists(tc.history), "")
			}
			expect(t, CheckSerializable(tc.history), tc.want)
			slices.Reverse(tc.history)
			expect(t, CheckSerializable(tc.history), tc.want)
		})
	}
}

func TestSimulatedSerializability(t *testing.T) {
	const runs = 200
	found := 0
	for seed := range uint64(runs) {
		if err := CheckSerializable(simulate(seed, checkedReads)); err != nil {
			t.Fatalf("seed %d, store that checks reads: %v", seed, err)
		}
		if errors.As(CheckSerializable(simulate(seed, "")), new(*Anomaly)) {
			found++
		}
	}
	// Write skew need not show in every short history.
	if t.Logf("snapshot isolation fails in %d of %d histories", found, runs); found < runs/4 {
		t.Fail()
	}
}
