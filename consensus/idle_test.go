package consensus

import (
	"slices"
	"testing"
	"time"

	"skein/consensus/internal/nodehost"
	"skein/internal/metastore/metastoretest"
	"skein/storage"
)

func TestIdleReplicasAreParkedBeforeTheyQuiesce(t *testing.T) {
	store, err := storage.Open(storage.Options{Dir: t.TempDir(), ReserveBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	table := metastoretest.PlainTable("t", 1)
	table.ID = 1
	rows, err := store.OpenTablet(table, 1)
	if err != nil {
		t.Fatal(err)
	}
	h := newFakeHost(t)
	single, written := h.addReplica(1, 1, 1), time.Now()
	h.addReplica(2, 3, 1)
	h.addReplica(3, 1, 0)
	for _, r := range h.replicas.all() {
		r.sm = &tabletSM{tablet: rows}
		r.proposed.Store(written.UnixNano())
	}
	expect := func(when string, after time.Duration, want ...*replica) {
		t.Helper()
		if got := h.idle.list(written.Add(after)); !slices.Equal(got, want) {
			t.Errorf("%s: %d replicas are idle, want %d", when, len(got), len(want))
		}
	}
	expect("soon after a write", defaultQuiesceAfter/parkDivisor)
	expect("when parking is due", defaultQuiesceAfter/parkDivisor+1, single)
	single.quiescence.parked.Store(new(nodehost.Parked))
	expect("while parked", defaultQuiesceAfter)
	expect("when quiescence is due", defaultQuiesceAfter+1, single)
	single.quiescence.truncationPending.Store(true)
	expect("before the log is truncated", time.Hour)
}
