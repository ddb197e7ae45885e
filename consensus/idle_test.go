package consensus

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/nodehost"
	"skein/consensus/internal/syncutil"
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
	single, replicated, written := h.addReplica(1, 1, 1), h.addReplica(2, 3, 1), time.Now()
	h.addReplica(3, 1, 0)
	h.addReplica(4, 3, 2)
	for _, r := range h.replicas.all() {
		r.proposed.Store(syncutil.SteadyNanosAt(written))
	}
	park := func(r *replica, after time.Duration) {
		r.sm, r.sleeper.since = &tabletSM{tablet: rows}, written.Add(after)
		r.quiescence.parked.Store(new(nodehost.Parked))
	}
	expect := func(when string, after time.Duration, toPark, toQuiesce []*replica) {
		t.Helper()
		if running, parked := h.idle.list(written.Add(after)); !slices.Equal(running, toPark) || !slices.Equal(parked, toQuiesce) {
			t.Errorf("%s: %d replicas are to be parked and %d quiesced, want %d and %d", when, len(running), len(parked), len(toPark), len(toQuiesce))
		}
	}
	both := []*replica{single, replicated}
	expect("soon after a write", defaultQuiesceAfter/parkDivisor, nil, nil)
	expect("when parking is due", defaultQuiesceAfter/parkDivisor+1, both, nil)
	park(single, 1)
	park(replicated, 0)
	expect("while parked", defaultQuiesceAfter, nil, nil)
	expect("when quiescence is due", defaultQuiesceAfter+2, nil, both)
	for id := range catalog.TabletID(maxParked - 1) {
		park(h.addReplica(5+id, 1, 1), 2)
	}
	expect("with one parked replica too many", 2, nil, both[1:])
}
