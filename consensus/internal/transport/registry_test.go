package transport

import (
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
)

// testRegistry knows the nodes 2 and 3, and tracks group 7.
type testRegistry struct {
	*Registry
	t       *testing.T
	removed []uint64
}

func newTestRegistry(t *testing.T) *testRegistry {
	r, book := &testRegistry{t: t}, NewAddressBook("test")
	book.Set(2, "second:1")
	book.Set(3, "third:1")
	r.Registry = NewRegistry(book, consensustest.Logger(), func(group uint64) { r.removed = append(r.removed, group) })
	r.Track(7)
	return r
}

// passes reports whether dragonboat receives a message from a replica on a node.
func (r *testRegistry) passes(node catalog.NodeID, group, replica uint64) bool {
	batch := raftpb.MessageBatch{SourceAddress: r.book.Target(node), Requests: []raftpb.Message{{ShardID: group, From: replica}}}
	if r.filter(&batch); batch.SourceAddress != "" {
		r.t.Error("dragonboat would record the source as a member")
	}
	return len(batch.Requests) == 1
}

func (r *testRegistry) expect(group, replica uint64, want string) {
	r.t.Helper()
	if got, _, err := r.Resolve(group, replica); got != want || (err != nil) != (want == "") {
		r.t.Errorf("replica %d of group %d is at %q, %v; want %q", replica, group, got, err, want)
	}
}

func TestMembershipOverridesSenders(t *testing.T) {
	r := newTestRegistry(t)
	r.expect(7, 1, "")
	if !r.passes(2, 7, 1) {
		t.Error("the message of an unknown replica is dropped")
	}
	r.expect(7, 1, "second:1")
	r.Add(7, 1, r.book.Target(3))
	if r.passes(2, 7, 1) || !r.passes(3, 7, 1) {
		t.Error("not exactly the member's messages pass")
	}
	r.expect(7, 1, "third:1")
	r.book.Set(3, "moved:1")
	r.expect(7, 1, "moved:1")
	r.Add(7, 1, r.book.Target(4)) // a node without an address
	r.expect(7, 1, "")
	r.Add(7, 1, r.book.Target(2))
	r.Remove(7, 1)
	r.expect(7, 1, "")
}

func TestRegistryIsBounded(t *testing.T) {
	r := newTestRegistry(t)
	r.Add(7, 1, r.book.Target(3))
	for id := uint64(100); id < 100+10*maxSenders; id++ {
		r.passes(2, 7, id)
		r.expect(7, id, "second:1")
		r.passes(2, id, 1)
		r.Add(id, 1, r.book.Target(2))
	}
	r.expect(7, 1, "third:1")
	if len(r.groups) != 1 || len(r.groups[7].senders) > maxSenders {
		t.Errorf("%d groups, %d senders", len(r.groups), len(r.groups[7].senders))
	}
	r.RemoveShard(7)
	r.passes(3, 7, 1)
	if len(r.groups) != 0 || len(r.removed) != 1 || r.removed[0] != 7 {
		t.Errorf("%d groups are left, and the removal of %v was reported", len(r.groups), r.removed)
	}
}
