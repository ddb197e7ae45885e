package definitions

import (
	"encoding/binary"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// testHost is a cluster of one node without jobs.
type testHost struct {
	set   *Set
	nodes *membership.Set
}

func (h *testHost) Placement() Placement                        { return h.nodes }
func (*testHost) Compatibility() compat.Cluster                 { return compat.Cluster{} }
func (*testHost) HistoryRetention(*catalog.Table) time.Duration { return 0 }
func (*testHost) RetireTablets(catalog.TableID)                 {}
func (*testHost) Archived() bool                                { return false }
func (*testHost) ReleaseTablets(catalog.TableID)                {}

func (h *testHost) Fork() *Set {
	fork := &testHost{nodes: h.nodes}
	fork.set = h.set.Clone(h.set.Fork(), fork)
	return fork.set
}

type nodeJournal struct{ *journal.Journal }

func (nodeJournal) UseNodeID(catalog.NodeID)   {}
func (nodeJournal) NextNodeID() catalog.NodeID { return 0 }
func (nodeJournal) CountBeat() uint64          { return 0 }
func (nodeJournal) Beats() uint64              { return 0 }

func newTestSet() *Set {
	h := &testHost{nodes: membership.NewSet(nodeJournal{journal.New()})}
	if err := h.nodes.Register(&metastore.RegisterNode{Node: metastore.NodeInfo{ID: 1, RaftAddress: "raft", FlightAddress: "flight"}}); err != nil {
		panic(err)
	}
	h.set = NewSet(journal.New(), h)
	h.set.Begin(1)
	return h.set
}

// reloaded returns a Set with the records that s has written since the last call.
func reloaded(t *testing.T, s *Set) *Set {
	t.Helper()
	loaded := newTestSet()
	keys, values := s.TakeDirty()
	for _, key := range keys {
		if values[key] == nil {
			continue
		}
		if known, err := loaded.Load(key[0], binary.BigEndian.Uint64([]byte(key[1:])), values[key]); !known || err != nil {
			t.Fatalf("record %q: known %t, %v", key, known, err)
		}
	}
	return loaded
}

func accept(t *testing.T, a metastore.Answer) metastore.Answer {
	t.Helper()
	if err := a.Err(); err != nil {
		t.Fatalf("rejected: %v", err)
	}
	return a
}

func reject(t *testing.T, a metastore.Answer, code sqlstate.Code, message string) {
	t.Helper()
	if r := a.Rejected; r == nil || r.Code != code || r.Message != message {
		t.Fatalf("got %+v, want %s %s", r, code, message)
	}
}

func TestLoadRefusesWhatItCannotRead(t *testing.T) {
	s := newTestSet()
	if known, err := s.Load('?', 1, []byte("{}")); known || err != nil {
		t.Errorf("a record of another part: known %t, %v", known, err)
	}
	for _, record := range []byte("pdtwfqOuglJ") {
		if known, err := s.Load(record, 1, []byte("{")); !known || err == nil {
			t.Errorf("a malformed record %c: known %t, %v", record, known, err)
		}
	}
}

func (*testHost) SetSetting(*metastore.SetSetting) metastore.Answer { return metastore.Answer{} }
