package gateway

import (
	"sync/atomic"
	"testing"
)

func TestOnlyBackupsHaveBackgroundPriority(t *testing.T) {
	for query, background := range map[string]bool{
		"SELECT id FROM t":                          false,
		"SELECT c1 AS id FROM skein.stored_rows(7)": true,
	} {
		f := newFixture(t, 3, nil)
		_, err := f.ids(t.Context(), query) // A fake worker knows only the columns of the first query.
		starts := f.Starts()
		if len(starts) == 0 {
			t.Fatalf("%s has not started: %v", query, err)
		}
		for _, r := range starts {
			if r.GetBackground() != background {
				t.Errorf("%s starts with background %t", query, r.GetBackground())
			}
		}
	}
}

func TestMergeThatReadsAllRowsSendsNoCancel(t *testing.T) {
	f := newFixture(t, 3, nil)
	var cancels atomic.Int32
	for _, w := range f.Workers {
		w.OnCancel = func(string) error {
			cancels.Add(1)
			return nil
		}
	}
	if _, err := f.ids(t.Context(), fakeQueries["merged"]); err != nil {
		t.Fatal(err)
	}
	f.MustEndAll()
	if err := f.gateway.Close(t.Context()); err != nil { // It waits for the cancels.
		t.Fatal(err)
	}
	if n := cancels.Load(); n != 0 {
		t.Errorf("the gateway has sent %d cancels", n)
	}
}

// The root does not see the exchanges between workers, but a worker whose exchanges were all claimed ends by itself.
func TestOnlyWorkersWithUnclaimedExchangesAreCancelled(t *testing.T) {
	for _, claimed := range []bool{false, true} {
		f := newFixture(t, 3, nil)
		var cancels atomic.Int32 // of workers that the root has read from
		for _, w := range f.Workers {
			w.AllClaimed = claimed
			w.OnCancel = func(string) error {
				cancels.Add(int32(len(w.Pulled())))
				return nil
			}
		}
		if _, err := f.ids(t.Context(), "SELECT id FROM t WHERE id IN (SELECT id + 1 FROM t) ORDER BY id"); err != nil {
			t.Fatal(err)
		}
		if err := f.gateway.Close(t.Context()); err != nil { // It waits for the cancels.
			t.Fatal(err)
		}
		if n := cancels.Load(); (n == 0) != claimed {
			t.Errorf("all claimed %t: the gateway has sent %d cancels", claimed, n)
		}
	}
}
