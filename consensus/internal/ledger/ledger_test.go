package ledger

import (
	"log/slog"
	"testing"

	"skein/catalog"
	"skein/internal/proto/consistency"
	"skein/storage"
)

var sample = Record{
	Replica: 1, Since: 2, Diverged: true, LastVoter: 3, Position: storage.VerifyPosition{Row: 4, History: 5},
	Findings: consistency.Findings{Damage: "d", Conflict: "c", Scrubbed: 6, Compared: 7},
}

func TestRecordsAreKept(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	store, err := storage.Open(storage.Options{Dir: t.TempDir(), Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	const removed, gone, groups = 1, 2, 2*saveBatch + 1
	before := New(store, log)
	for id := range catalog.TabletID(groups) {
		before.Add(id, sample.Replica)
		before.Update(id, sample.Replica, func(r *Record) { *r = sample })
		before.Update(id, sample.Replica+1, func(*Record) { t.Error("another replica has changed the record") })
	}
	before.Remove(removed)
	if err := before.save(true); err != nil {
		t.Fatal(err)
	}
	after := New(store, log)
	after.Load(func(id catalog.TabletID) bool { return id != gone })
	for id := range catalog.TabletID(groups) {
		if got := after.Add(id, sample.Replica); (got == sample) == (id == removed || id == gone) {
			t.Errorf("group %d has %+v", id, got)
		}
	}
	if got := after.Add(0, sample.Replica+1); got.Damage != "" {
		t.Errorf("a new replica has inherited %+v", got)
	}
}

func TestVersion1(t *testing.T) {
	if r, err := decode([]byte{1, 1, 1, 3, 2, 6, 7, 4, 5, 1, 'd', 1, 'c'}); err != nil || r != sample {
		t.Errorf("%+v, %v", r, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample.encode())
	f.Fuzz(func(t *testing.T, value []byte) {
		if r, err := decode(value); err == nil {
			if again, err := decode(r.encode()); err != nil || again != r {
				t.Errorf("%+v comes back as %+v, %v", r, again, err)
			}
		}
	})
}

// Release 0.6 would discard a record of version 2, with its other findings.
func TestPartialCommitIsStoredOnceTheGateIsOpen(t *testing.T) {
	r := sample
	r.PartialCommit = 9
	if got, err := decode(r.encode()); err != nil || got != sample || r.encode()[0] != 1 {
		t.Errorf("before the finalization: %+v, %v", got, err)
	}
	r.StoresPartialCommit = true
	for _, value := range [][]byte{r.encode(), {2, 1, 1, 3, 2, 6, 7, 4, 5, 1, 'd', 1, 'c', 9}} {
		if got, err := decode(value); err != nil || got != r {
			t.Errorf("%v: %+v, %v", value, got, err)
		}
	}
}
